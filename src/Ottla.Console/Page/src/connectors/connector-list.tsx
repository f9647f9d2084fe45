import type { JSX } from 'preact';
import { url, useData } from '../api';
import { count, number } from '../format';
import { Shown } from '../parts';
import { Link } from '../router';
import { type Column, Table } from '../table';
import { connectorPath } from './path';
import { failedInstances, overallState, runningTasks, StateBadge } from './state';
import { TopicLinks } from './topic-links';
import type { Connector, Connectors } from './types';

const columns: Column<Connector>[] = [
  {
    title: 'Connector',
    by: ({ status }) => status.name,
    cell: ({ status }) => (
      <span class="clipped" title={status.name}><Link to={connectorPath(status.name)}>{status.name}</Link></span>
    ),
  },
  {
    title: 'State',
    by: ({ status }) => overallState(status),
    cell: ({ status }) => <StateBadge state={overallState(status)} />,
  },
  { title: 'Type', wide: true, by: ({ status }) => status.type, cell: ({ status }) => status.type },
  { title: 'Running tasks', wide: true, cell: ({ status }) => runningTasks(status) },
  {
    title: 'Topics',
    wide: true,
    cell: ({ status }) => <span class="clipped"><TopicLinks topics={status.topics} /></span>,
  },
  { title: 'Lag', right: true, by: row => row.lag, cell: row => number(row.lag) },
];

function failedFirst(left: Connector, right: Connector): number {
  return failedInstances(right.status).length - failedInstances(left.status).length;
}

function Listing({ listing }: { listing: Connectors }): JSX.Element {
  if (listing.url === undefined) {
    return (
      <p class="lead">
        No Kafka Connect cluster is configured. Set <code>ottla.connect.url</code> on the node, or
        start <code>ottla console</code> with <code>--connect-url URL</code>.
      </p>
    );
  }
  return <>
    <p class="lead wrapping">{count(listing.connectors.length, 'connector')} at {listing.url}</p>
    <Table<Connector> label="Connectors" rows={listing.connectors.toSorted(failedFirst)} columns={columns}
      keyOf={row => row.status.name} empty="There are no connectors. Create one with Connect's REST API." />
  </>;
}

export function ConnectorList(): JSX.Element {
  const connectors = useData<Connectors>(url('connectors'));
  return <>
    <h1>Kafka Connect</h1>
    <Shown from={connectors}>{listing => <Listing listing={listing} />}</Shown>
  </>;
}
