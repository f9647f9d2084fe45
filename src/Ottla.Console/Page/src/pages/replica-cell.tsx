import type { LivePartition } from '../api';

interface Props {
  partition: LivePartition;
  broker: number;
  isOffline: boolean;
  /** No broker has responded. */
  isSilent: boolean;
  /** The metadata may be out of date, so no replica is shown as healthy. */
  isStale: boolean;
}

function stateOf({ partition, broker, isOffline, isSilent, isStale }: Props) {
  if (isOffline) return ['behind', 'offline'];
  if (isSilent || (partition.leader === broker && partition.end === undefined)) return ['behind', 'no response'];
  if (partition.adding?.includes(broker)) return ['adding', 'copying'];
  if (!partition.isr.includes(broker)) return ['behind', 'out of sync'];
  if (isStale) return ['stale', partition.leader === broker ? 'was leader' : 'was in ISR'];
  return partition.leader === broker ? ['leader', 'leader'] : ['in-sync', 'in ISR'];
}

/** One broker's replica of a partition on the Live page. */
export function ReplicaCell(props: Props) {
  if (!props.partition.replicas.includes(props.broker)) return <td />;
  const [look, text] = stateOf(props);
  return <td><span class={`cell ${look}`}>{text}</span></td>;
}
