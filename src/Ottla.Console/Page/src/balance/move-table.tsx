import { bytes, number } from '../format';
import { Link, topicPath } from '../router';
import { Table } from '../table';
import type { Move, Moves } from './types';

const nameOf = (move: Move) => `${move.topic}-${move.partition}`;

const directories = (move: Move) => move.disks.map(disk => `${disk.to} on broker ${disk.broker}`).join(', ') || '–';

const size = (move: Move) => move.copied === undefined ? bytes(move.bytes) : `${bytes(move.copied)} of ${bytes(move.bytes)}`;

export function MoveTable({ label, moves }: { label: string; moves: Moves }) {
  const link = (move: Move) => <Link to={topicPath(move.topic, 'partitions')}>{nameOf(move)}</Link>;
  return <>
    <Table<Move> label={label} rows={moves.rows} keyOf={nameOf} empty="There are no moves." columns={[
      { title: 'Partition', by: nameOf, cell: link },
      { title: 'Replicas', cell: move => `${move.from.join(', ')} → ${move.to.join(', ')}` },
      ...moves.rows.some(move => move.disks.length > 0) ? [{ title: 'Log directory', wide: true, cell: directories }] : [],
      { title: 'To copy', right: true, by: move => move.bytes, cell: size },
    ]} />
    {moves.count > moves.rows.length && <p class="notice">{number(moves.count - moves.rows.length)} more are not shown.</p>}
  </>;
}
