import { useState } from 'preact/hooks';
import type { RecordLine } from '../api';
import { isCompleteText, preview } from '../content';
import type { Formats } from '../formats/formats';
import { Badge } from '../parts';
import { FieldView } from './field-view';
import { HeaderTable } from './header-table';
import type { Schemas } from './schemas';
import { canResend, type Selection } from './selection';
import { timestamp } from './time';

const transactionLabels = { aborted: 'aborted', commit: 'commit marker', abort: 'abort marker' };

/** Whether the Produce dialog, which takes text, can write the same bytes again. */
const canProduce = (record: RecordLine) => !record.transaction && !record.isDecoded
  && [record.key, record.value, ...(record.headers ?? []).map(header => header.value)].every(isCompleteText);

/** A table row that expands to show the headers, key and value. */
export function MessageRow({ topic, record, schemas, formats, selection, onProduce }: {
  topic: string;
  record: RecordLine;
  schemas: Schemas;
  formats: Formats;
  selection?: Selection;
  onProduce?: (template: RecordLine) => void;
}) {
  const [isOpen, setOpen] = useState(false);
  const { key, value, headers, transaction } = record;
  const onClick = (event: MouseEvent) => {
    if (event.target instanceof HTMLInputElement) return;
    // Selecting text in a cell ends with a click too.
    if (event.target instanceof HTMLButtonElement || getSelection()?.isCollapsed !== false) setOpen(!isOpen);
  };
  return <>
    <tr class="message" onClick={onClick}>
      <td class="offset">
        <button type="button" aria-expanded={isOpen} aria-label={`Offset ${record.offset} of partition ${record.partition}`}>
          {record.offset}
        </button>
      </td>
      <td class="partition">{record.partition}</td>
      <td class="timestamp" title={`${record.time} ms since 1970`}>{timestamp(record.time!)}</td>
      <td class="key">
        {selection && canResend(record) && <input type="checkbox" checked={selection.has(record)} onChange={() => selection.toggle(record)}
          aria-label={`Select message ${record.partition}/${record.offset}`} />}
        {record.isKeyUnfit && <Badge tone="warn">{formats.keyFormat ? 'format' : 'schema'} mismatch</Badge>}
        {key ? preview(key) : <em>null</em>}
      </td>
      <td class="value">
        {transaction && <Badge tone={transaction === 'commit' ? 'good' : 'warn'}>{transactionLabels[transaction]}</Badge>}
        {record.isUnfit && <Badge tone="warn">{formats.valueFormat ? 'format' : 'schema'} mismatch</Badge>}
        {value ? preview(value) : <Badge tone="quiet">tombstone</Badge>}
      </td>
      <td class="header-count">{headers?.length ?? 0}</td>
    </tr>
    {isOpen && <tr class="message-details">
      <td colSpan={6}>
        {key && <FieldView topic={topic} record={record} part="key" schemas={schemas} formats={formats} />}
        {value && <FieldView topic={topic} record={record} part="value" schemas={schemas} formats={formats} />}
        {headers && <HeaderTable headers={headers} />}
        <div class="message-part">
          {record.schemaId !== undefined && <span>Schema ID {record.schemaId}</span>}
          {onProduce && canProduce(record) &&
            <button type="button" class="small" onClick={() => onProduce(record)}>Produce a copy</button>}
        </div>
      </td>
    </tr>}
  </>;
}
