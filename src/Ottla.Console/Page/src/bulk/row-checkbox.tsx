import type { ComponentChildren, JSX } from 'preact';
import type { RowSelection } from './row-selection';

/** Puts a checkbox that selects one or several rows before a cell's content. Without a selection, it adds nothing. */
export function RowCheckbox({ selection, names, label, children }: {
  selection?: RowSelection;
  names: string[];
  label: string;
  children: ComponentChildren;
}): JSX.Element {
  if (!selection) return <>{children}</>;
  const selectable = names.filter(selection.canSelect);
  const hasAny = selectable.some(selection.has);
  const hasAll = hasAny && selectable.every(selection.has);
  return (
    <span class="selectable">
      <input type="checkbox" aria-label={label} checked={hasAll} indeterminate={hasAny && !hasAll}
        disabled={selectable.length === 0} onChange={event => selection.set(selectable, event.currentTarget.checked)} />
      {children}
    </span>
  );
}
