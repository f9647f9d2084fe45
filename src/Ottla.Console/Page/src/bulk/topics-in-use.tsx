import type { JSX } from 'preact';
import { url, useData } from '../api';
import { usersOf } from '../clients/recent-users';
import type { ClientReport } from '../clients/types';
import { count } from '../format';

/** Names the selected topics that clients have used recently. */
export function TopicsInUse({ topics }: { topics: string[] }): JSX.Element {
  const { data, error } = useData<ClientReport>(url('clients', {}));
  if (error) return <p class="notice">Their recent users are unknown. {error}</p>;
  if (!data) return <p>Looking for their recent users…</p>;
  const warnings = topics.flatMap(topic => {
    const users = usersOf(data.rows.filter(row => row.topic === topic));
    return users.length > 0 ? [`${topic} has ${count(users.length, 'recent user')}.`] : [];
  });
  const notice = [...warnings, ...data.gaps].join(' ');
  return notice ? <p class="notice wrapping">{notice}</p> : <p>The running brokers know of no recent users.</p>;
}
