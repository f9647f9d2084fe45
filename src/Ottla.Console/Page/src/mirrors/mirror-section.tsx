import { count, duration, number, perSecond } from '../format';
import { Badge, Figure } from '../parts';
import { Link, topicPath } from '../router';
import { Table } from '../table';
import type { Mirror, MirroredPartition, MirrorState } from './types';

const tone = (state: MirrorState) => state === 'Stopped' ? 'bad' : state === 'Copying' || state === 'Promoted' ? 'good' : 'warn';
const time = (ms?: number) => ms === undefined ? '–' : duration(ms);
const nameOf = (row: MirroredPartition) => `${row.topic}-${row.partition}`;

/** One sentence for each distinct reason, with the partitions that have it. */
function reasonsOf(partitions: MirroredPartition[]) {
  const reasons = new Set(partitions.flatMap(row => row.reason ?? []));
  return [...reasons].map(reason => {
    const rows = partitions.filter(row => row.reason === reason);
    const more = rows.length > 3 ? ` and ${rows.length - 3} more` : '';
    return { text: `${rows.slice(0, 3).map(nameOf).join(', ')}${more}: ${reason}`, isStop: rows.some(row => row.state === 'Stopped') };
  });
}

export function MirrorSection({ mirror }: { mirror: Mirror }) {
  return <>
    <h2>{mirror.name}</h2>
    <p class="lead">{mirror.source === undefined
      ? 'The mirror was deleted, and these topics remain.'
      : <>Topics that match <code>{mirror.topics}</code>, from {mirror.source.split(',').join(', ')}</>}</p>
    <dl class="figures">
      <Figure name="State" value={mirror.state} tone={tone(mirror.state)} />
      <Figure name={mirror.state === 'Promoted' ? 'Only at the source' : 'Lag'} value={number(mirror.lag)} />
      <Figure name="Time lag" value={time(mirror.lagMs)} />
      <Figure name="Age of group offsets" value={time(mirror.groupOffsetsAgeMs)} />
      <Figure name="Throttle" value={mirror.throttle > 0 ? perSecond(mirror.throttle) : 'None'} />
    </dl>
    {reasonsOf(mirror.partitions).map(({ text, isStop }) => <p key={text} class={isStop ? 'notice bad' : 'notice'}>{text}</p>)}
    {mirror.problems.map(problem => <p key={problem} class="notice">{problem}</p>)}
    <Table<MirroredPartition> label={`Partitions of ${mirror.name}`} rows={mirror.partitions} keyOf={nameOf}
      empty="No topic matches yet." columns={[
        { title: 'Topic', by: row => row.topic, cell: row => <Link to={topicPath(row.topic)}>{row.topic}</Link> },
        { title: 'Partition', right: true, by: row => row.partition, cell: row => row.partition },
        { title: 'State', by: row => row.state, cell: row => <Badge tone={tone(row.state)}>{row.state.toLowerCase()}</Badge> },
        { title: 'Copied up to', right: true, wide: true, by: row => row.end, cell: row => number(row.end) },
        { title: 'Lag', right: true, by: row => row.lag, cell: row => number(row.lag) },
        { title: 'Time lag', right: true, wide: true, by: row => row.lagMs, cell: row => time(row.lagMs) },
      ]} />
    {mirror.left > 0 && <p class="lead">{count(mirror.left, 'more partition')} not shown. To list all: ottla mirror --describe</p>}
  </>;
}
