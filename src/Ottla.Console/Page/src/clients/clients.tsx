import { useState } from 'preact/hooks';
import { url, useData } from '../api';
import { duration, perSecond, printable } from '../format';
import { Badge, Shown } from '../parts';
import { go, Link, topicPath } from '../router';
import { type Column, Table } from '../table';
import { ErrorTable } from './error-table';
import { matches } from './matches';
import type { ClientReport, ClientRow } from './types';

const access = (row: ClientRow) => row.topic && (row.writes ? 'write' : 'read');
const address = ({ host, port, isClosed }: ClientRow) =>
  isClosed ? <>{host} <Badge tone="quiet">closed</Badge></> : `${host.includes(':') ? `[${host}]` : host}:${port}`;
const keyOf = (row: ClientRow) => JSON.stringify({ ...row, bytesPerSecond: 0, idleMs: 0 });

const columns: Column<ClientRow>[] = [
  { title: 'Client ID', by: row => row.clientId, cell: row => printable(row.clientId) },
  { title: 'Principal', wide: true, by: row => row.principal, cell: row => printable(row.principal) },
  { title: 'Topic', by: row => row.topic, cell: row => row.topic && <Link to={topicPath(row.topic)}>{row.topic}</Link> },
  { title: 'Access', by: access, cell: access },
  { title: 'Rate', right: true, wide: true, by: row => row.bytesPerSecond, cell: row => row.topic && perSecond(row.bytesPerSecond) },
  { title: 'Idle for', right: true, wide: true, by: row => row.idleMs, cell: row => row.topic && duration(row.idleMs) },
  { title: 'Address', wide: true, by: row => row.host, cell: address },
  { title: 'Software', wide: true, by: row => row.software, cell: row => row.software },
  { title: 'Broker', right: true, wide: true, by: row => row.broker, cell: row => row.broker },
];

export function ClientsPage({ topic, firstSearch }: { topic: string; firstSearch: string }) {
  const [search, setSearch] = useState(firstSearch);
  const isFound = (row: ClientRow) => matches(search, [row.clientId, row.principal, row.host, row.topic, row.software]);
  const report = useData<ClientReport>(url('clients', { topic }));
  return <>
    <h1>Clients</h1>
    <form class="tools" onSubmit={event => {
      event.preventDefault();
      go(`/clients?${new URLSearchParams({ topic: String(new FormData(event.currentTarget).get('topic')).trim() })}`, true);
    }}>
      <input type="search" aria-label="Search clients" placeholder="Client, user, address or error" value={search}
        onInput={event => setSearch(event.currentTarget.value)} spellcheck={false} />
      <input name="topic" type="search" aria-label="Topic name" placeholder="All topics" defaultValue={topic} spellcheck={false} />
      <button type="submit">Filter</button>
    </form>
    <h2>Recent errors</h2>
    <ErrorTable topic={topic} search={search} />
    <h2>Connections</h2>
    <p class="lead">Open connections, and closed ones that have used a topic in the last hour.</p>
    <Shown from={report}>{({ rows, gaps }) => <>
      {gaps.map(gap => <p key={gap} class="notice">{gap}</p>)}
      <Table<ClientRow> label="Clients" rows={rows.filter(isFound)} columns={columns} keyOf={keyOf} empty="No clients were found." />
    </>}</Shown>
  </>;
}
