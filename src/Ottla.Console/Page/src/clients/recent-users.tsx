import { url, useData } from '../api';
import { count, printable } from '../format';
import { Link } from '../router';
import type { ClientReport, ClientRow } from './types';

const ShownMax = 5;

const describe = (row: ClientRow) =>
  printable(`${row.writes ? 'Producer' : 'Consumer'} ${row.clientId} (${row.principal} at ${row.host})`);

/** Opening a topic makes the console one of its readers, so it is left out. */
export function usersOf(rows: ClientRow[]): string[] {
  return [...new Set(rows.filter(row => row.writes || row.clientId !== 'ottla-console').map(describe))];
}

/** Names the clients that deleting a topic would affect. */
export function RecentUsers({ topic }: { topic: string }) {
  const { data, error } = useData<ClientReport>(url('clients', { topic }));
  if (error) return <p class="notice">Its recent users are unknown. {error}</p>;
  if (!data) return <p>Looking for its recent users…</p>;
  const users = usersOf(data.rows);
  if (users.length + data.gaps.length === 0) return <p>The running brokers know of no recent users.</p>;
  return <div class="notice">
    {users.length > 0 && <>
      It has <Link to={`/clients?${new URLSearchParams({ topic })}`}>{count(users.length, 'recent user')}</Link>:
      <ul>{users.slice(0, ShownMax).map(user => <li key={user}>{user}</li>)}</ul>
    </>}
    {data.gaps.join(' ')}
  </div>;
}
