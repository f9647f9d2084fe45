import { useEffect, useState } from 'preact/hooks';
import { type TopicDetails, type TopicRow, url, useData } from '../api';
import type { RowSelection } from '../bulk/row-selection';
import { useDesk } from '../desk';
import { FindingMark } from '../findings/findings';
import { bytes, number, perSecond } from '../format';
import { Badge } from '../parts';
import { Link, topicPath } from '../router';
import { Table } from '../table';
import { sizeLimit, timeLimit } from '../units';

/** The server's limit on topics with details. */
const DetailsMax = 1000;

function retention({ retentionMs, retentionBytes = -1, cleanupPolicy }: Partial<TopicDetails> = {}) {
  if (retentionMs === undefined) return '–';
  if (!cleanupPolicy?.includes('delete')) return 'unlimited';
  if (retentionBytes < 0) return timeLimit(retentionMs);
  const size = `${sizeLimit(retentionBytes)} per partition`;
  return retentionMs < 0 ? size : `${timeLimit(retentionMs)}, ${size}`;
}

function state(topic: TopicRow, hasQuorum: boolean) {
  if (!hasQuorum) return <Badge tone="quiet">unknown</Badge>;
  if (topic.offline > 0) return <Badge tone="bad">{topic.offline} offline</Badge>;
  if (topic.outOfSync > 0) return <Badge tone="warn">{topic.outOfSync} under-replicated</Badge>;
  return <FindingMark kind="topic" name={topic.name}><Badge tone="good">in sync</Badge></FindingMark>;
}

/** Brokers leave out the topics that a user may not describe, without saying so. */
export const noTopics = (user?: string) => user ? 'There are no topics that you may describe.' : 'There are no topics yet.';

export function TopicTable({ topics, search, selection }: { topics: TopicRow[]; search: string; selection?: RowSelection }) {
  const { outage, overview } = useDesk();
  const [requested, setRequested] = useState(search);
  useEffect(() => {
    const timer = setTimeout(() => setRequested(search), 300);
    return () => clearTimeout(timer);
  }, [search]);
  const loaded = useData<TopicDetails[]>(url('topics/details', { search: requested })).data ?? [];
  const details = new Map(loaded.map(topic => [topic.name, topic]));
  const of = (topic: TopicRow) => details.get(topic.name);
  const nameOf = (topic: TopicRow) => <>
    <Link to={topicPath(topic.name)}>{topic.name}</Link>
    {topic.internal && <> <Badge tone="quiet">internal</Badge></>}
    {of(topic)?.mirror && <> <Badge tone="quiet">mirrored</Badge></>}
  </>;
  return <>
    {loaded.length >= DetailsMax && <p class="lead">
      Message counts and retention are shown for {number(DetailsMax)} topics. Search to see them for the others.
    </p>}
    <Table<TopicRow> label="Topics" rows={topics} keyOf={topic => topic.name} sortedBy="Topic" selection={selection}
      empty={search ? `No topic matches "${search}".` : noTopics(overview.data?.user)}
      columns={[
        { title: 'Topic', by: topic => topic.name, cell: nameOf },
        { title: 'Messages', right: true, by: topic => of(topic)?.messages, cell: topic => number(of(topic)?.messages) },
        { title: 'State', by: topic => topic.offline * 1e6 + topic.outOfSync, cell: topic => state(topic, !outage) },
        { title: 'Partitions', right: true, wide: true, by: topic => topic.partitions, cell: topic => number(topic.partitions) },
        { title: 'Replication factor', right: true, wide: true, by: topic => topic.replicas, cell: topic => topic.replicas },
        { title: 'Size', right: true, wide: true, by: topic => topic.bytes, cell: topic => bytes(topic.bytes) },
        { title: 'Growth', right: true, wide: true, by: topic => topic.growth, cell: topic => perSecond(topic.growth) },
        { title: 'Retention', wide: true, cell: topic => retention(of(topic)) },
        { title: 'Cleanup policy', wide: true, by: topic => of(topic)?.cleanupPolicy ?? '', cell: topic => of(topic)?.cleanupPolicy ?? '–' },
      ]} />
  </>;
}
