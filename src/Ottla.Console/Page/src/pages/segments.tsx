import { type Segment, url, useData } from '../api';
import { bytes, duration, number, when } from '../format';
import { Shown } from '../parts';
import { Table } from '../table';

function goes({ due, isDueUnknown, bytes: size }: Segment) {
  if (isDueUnknown) return 'unknown';
  if (due === undefined) return 'no time limit';
  const left = due - Date.now();
  if (left <= 0) return 'at the next retention check';
  return `in ${duration(left)}${size === undefined ? ' at the earliest' : ''}`;
}

/** What lies in a topic's logs, and when its age lets it go. */
export function Segments({ topic }: { topic: string }) {
  const segments = useData<Segment[]>(url('segments', { name: topic }), 5000);
  return <Shown from={segments}>{data => <>
    <p>A segment is deleted when its newest message is older than <code>retention.ms</code>{' '}or the partition is larger than <code>retention.bytes</code>.
      {data.some(segment => segment.bytes === undefined) && ' Rows without a size are estimated from the earliest message, because their broker does not report its segments.'}</p>
    <Table<Segment> label="Segments" rows={data} keyOf={segment => `${segment.partition}-${segment.first}`} sortedBy="Partition" empty="No partition of this topic has a leader." columns={[
      { title: 'Partition', right: true, by: segment => segment.partition, cell: segment => segment.partition },
      { title: 'Offsets', by: segment => segment.first, cell: segment => segment.next === segment.first ? `empty, starts at ${number(segment.first)}` : `${number(segment.first)} to ${number(segment.next - 1)}` },
      { title: 'Size', right: true, by: segment => segment.bytes, cell: segment => bytes(segment.bytes) },
      { title: 'Newest message', by: segment => segment.newest, cell: segment => when(segment.newest) },
      { title: 'Deletion', by: segment => segment.due, cell: segment => segment.next === segment.first ? '–' : goes(segment) },
    ]} />
  </>}</Shown>;
}
