import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { RowCheckbox } from './bulk/row-checkbox';
import type { RowSelection } from './bulk/row-selection';
import { Fitted } from './fitted';

export interface Column<T> {
  title: string;
  cell: (row: T) => ComponentChildren;
  /** What the column is sorted by; without it, it isn't. */
  by?: (row: T) => string | number | undefined;
  /** Numbers stand on the right. */
  right?: boolean;
  /** Left out on narrow screens. */
  wide?: boolean;
  /** Sentences wrap instead of being shortened. */
  wraps?: boolean;
}

const RowHeight = 44;
const Beyond = 12;
// made once: localeCompare makes one for each of the 130,000 comparisons of 10,000 names
let names: Intl.Collator | undefined;
const compare = (left: string, right: string) => (names ??= new Intl.Collator('en', { numeric: true })).compare(left, right);
const rangeFrom = (first: number): [number, number] => [first, first + Math.ceil(innerHeight / RowHeight) + 2 * Beyond];

/** A table of any length: only the rows near the window exist. */
export function Table<T>({ label, rows, columns, keyOf, empty, sortedBy, descending = false, selection }: {
  label: string; rows: T[]; columns: Column<T>[]; keyOf: (row: T) => string | number; empty: ComponentChildren; sortedBy?: string; descending?: boolean;
  /** Adds checkboxes, which select rows by their keys. */
  selection?: RowSelection;
}) {
  const [sort, setSort] = useState<{ title?: string; down: boolean }>({ title: sortedBy, down: descending });
  const body = useRef<HTMLTableSectionElement>(null);
  const [range, setRange] = useState(rangeFrom(0));
  const sorted = useMemo(() => {
    const by = columns.find(column => column.title === sort.title)?.by;
    if (!by) return rows;
    const sign = sort.down ? -1 : 1;
    return rows.toSorted((a, b) => {
      const left = by(a) ?? -1, right = by(b) ?? -1;
      return sign * (typeof left === 'string' && typeof right === 'string' ? compare(left, right) : Number(left) - Number(right));
    });
  }, [rows, columns, sort]);

  useEffect(() => {
    const look = () => {
      const top = body.current?.getBoundingClientRect().top ?? 0;
      const now = rangeFrom(Math.max(0, Math.floor(-top / RowHeight) - Beyond));
      setRange(known => known[0] === now[0] && known[1] === now[1] ? known : now);
    };
    look();
    addEventListener('scroll', look, { passive: true });
    addEventListener('resize', look);
    return () => { removeEventListener('scroll', look); removeEventListener('resize', look); };
  }, [sorted.length]);

  if (rows.length === 0) return <div class="empty">{empty}</div>;
  const [from, to] = [Math.min(range[0], Math.max(0, sorted.length - 1)), Math.min(range[1], sorted.length)];
  const selectionOf = (column: Column<T>) => column === columns[0] ? selection : undefined;
  const keys = selection ? rows.map(row => String(keyOf(row))) : [];
  return (
    <div class="scroll" tabIndex={0} role="region" aria-label={label}>
      <table aria-rowcount={sorted.length + 1}>
        <thead>
          <tr>{columns.map(column => (
            <th key={column.title} class={`${column.right ? 'right' : ''} ${column.wide ? 'wide' : ''}`}
              aria-sort={sort.title === column.title ? (sort.down ? 'descending' : 'ascending') : undefined}>
              <RowCheckbox selection={selectionOf(column)} names={keys} label="Select all listed">
                {column.by
                  ? <button onClick={() => setSort(known => ({ title: column.title, down: known.title === column.title ? !known.down : !!column.right }))}>{column.title}</button>
                  : column.title}
              </RowCheckbox>
            </th>
          ))}</tr>
        </thead>
        <tbody ref={body}>
          {from > 0 && <tr aria-hidden="true" style={{ height: `${from * RowHeight}px` }} />}
          {sorted.slice(from, to).map((row, at) => (
            <tr key={keyOf(row)} aria-rowindex={from + at + 2}>{columns.map(column => (
              <td key={column.title} class={`${column.right ? 'right' : ''} ${column.wide ? 'wide' : ''}`}>
                <RowCheckbox selection={selectionOf(column)} names={[String(keyOf(row))]} label={`Select ${keyOf(row)}`}>
                  {column.wraps ? <div class="wrapped">{column.cell(row)}</div> : <Fitted>{column.cell(row)}</Fitted>}
                </RowCheckbox>
              </td>
            ))}</tr>
          ))}
          {to < sorted.length && <tr aria-hidden="true" style={{ height: `${(sorted.length - to) * RowHeight}px` }} />}
        </tbody>
      </table>
    </div>
  );
}
