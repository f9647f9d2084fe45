import type { Field, RecordLine } from '../api';
import { preview } from '../content';
import type { Formats } from '../formats/formats';
import { idOf } from '../search';
import { MessageRow } from './message-row';
import type { Schemas } from './schemas';
import type { Selection } from './selection';

/** A row has room for about this many characters of its key and value. */
const RowLength = 100;

function longest(fields: (Field | undefined)[]): number {
  return Math.min(RowLength, Math.max(1, ...fields.map(field => field ? preview(field).length : 0)));
}

/** The key's share of the room. It changes in steps, so that the columns of a live tail rarely move. */
function keyShare(records: RecordLine[]): number {
  const key = longest(records.map(record => record.key));
  const value = longest(records.map(record => record.value));
  const share = Math.ceil(10 * key / Math.max(RowLength, key + value)) / 10;
  return Math.min(0.8, Math.max(0.25, share));
}

export function MessageTable({ topic, records, schemas, formats, selection, onProduce }: {
  topic: string;
  records: RecordLine[];
  schemas: Schemas;
  formats: Formats;
  selection?: Selection;
  onProduce?: (template: RecordLine) => void;
}) {
  const digits = Math.max(6, ...records.map(record => String(record.offset).length));
  const share = keyShare(records);
  return (
    <div class={share < 0.5 ? 'messages' : 'messages long-keys'}
      style={{ '--offset-width': `calc(${digits}ch + 2.6rem)`, '--key-share': share }}>
      <table aria-label="Messages">
        <thead>
          <tr>
            <th scope="col" class="offset">Offset</th>
            <th scope="col" class="partition">Partition</th>
            <th scope="col" class="timestamp">Timestamp</th>
            <th scope="col" class="key">Key</th>
            <th scope="col" class="value">Value</th>
            <th scope="col" class="header-count">Headers</th>
          </tr>
        </thead>
        <tbody>
          {records.map(record =>
            <MessageRow key={idOf(record)} topic={topic} record={record} schemas={schemas} formats={formats}
              selection={selection} onProduce={onProduce} />)}
        </tbody>
      </table>
    </div>
  );
}
