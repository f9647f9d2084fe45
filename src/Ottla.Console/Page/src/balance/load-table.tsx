import { bytes, number } from '../format';
import { Badge } from '../parts';
import { Link } from '../router';
import { type Column, Table } from '../table';
import type { BrokerLoad, Load } from './types';

/** Each broker's replicas, leaders and bytes, with what the plan makes of them. */
export function LoadTable({ brokers }: { brokers: BrokerLoad[] }) {
  const column = (title: string, key: keyof Load, format: (value: number) => string): Column<BrokerLoad> => {
    const most = Math.max(1, ...brokers.map(broker => broker.now[key]));
    return {
      title,
      by: broker => broker.now[key],
      cell: ({ now, planned }) => <span class="load">
        <progress aria-hidden="true" value={now[key]} max={most} />
        {format(now[key])}{format(planned[key]) !== format(now[key]) && ` → ${format(planned[key])}`}
      </span>,
    };
  };
  const name = (broker: BrokerLoad) => <>
    <Link to={`/broker/${broker.id}`}>{broker.id}</Link>
    {broker.isOffline && <Badge tone="bad">offline</Badge>}
    {broker.isDraining && <Badge tone="warn">cordoned</Badge>}
  </>;
  return <Table<BrokerLoad> label="Load by broker" rows={brokers} keyOf={broker => broker.id} sortedBy="Broker"
    empty="No broker is online." columns={[
      { title: 'Broker', by: broker => broker.id, cell: name },
      { title: 'Rack', wide: true, by: broker => broker.rack, cell: broker => broker.rack ?? '–' },
      column('Replicas', 'replicas', number),
      column('Preferred leaders', 'leaders', number),
      column('Size', 'bytes', bytes),
    ]} />;
}
