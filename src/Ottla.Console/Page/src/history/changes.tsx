import type { JSX } from 'preact';
import { url, useData } from '../api';
import { printable, when } from '../format';
import { Shown } from '../parts';
import { Table } from '../table';
import { Missing, type Subject } from './trend';

interface Change {
  timeMs: number; resource: string; change: string; oldValue?: string; newValue?: string;
  principal?: string; host?: string; clientId?: string;
}
type Row = Change & { index: number };

const text = (value?: string): string => value === undefined ? '–' : printable(value);
const requester = (row: Change): string => row.principal === undefined ? '–' : printable(`${row.principal} at ${row.host}`);

/** The changes of a topic or a group that the brokers have recorded. */
export function Changes({ subject }: { subject: Subject }): JSX.Element {
  const changes = useData<{ rows: Change[]; missing: string[] }>(url('changes', subject), 10_000);
  return <>
    <h2>Changes</h2>
    <Shown from={changes}>{data => <>
      <Table<Row> label="Changes" rows={data.rows.map((row, index) => ({ ...row, index }))} keyOf={row => row.index}
        empty="No change is recorded." columns={[
          { title: 'Time', by: row => row.timeMs, cell: row => when(row.timeMs) },
          { title: 'Change', wraps: true, cell: row => printable('topic' in subject && row.resource.startsWith('Group:') ? `${row.resource}: ${row.change}` : row.change) },
          { title: 'Old value', cell: row => text(row.oldValue) },
          { title: 'New value', cell: row => text(row.newValue) },
          { title: 'By', by: requester, cell: requester },
          { title: 'Client ID', wide: true, cell: row => text(row.clientId) },
        ]} />
      <Missing sentences={data.missing} />
    </>}</Shown>
  </>;
}
