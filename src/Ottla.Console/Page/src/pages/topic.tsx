import { useState } from 'preact/hooks';
import { change, type Config, get, type GroupRow, type Groups, type Partition, type Topic, url, useData } from '../api';
import { RecentUsers } from '../clients/recent-users';
import { useDesk } from '../desk';
import { FindingMark, FindingsOf } from '../findings/findings';
import { bytes, number } from '../format';
import { Changes } from '../history/changes';
import { TopicHistory } from '../history/topic-history';
import { Badge, Dialog, Field, Figure, Shown } from '../parts';
import { useRights } from '../rights';
import { go, groupPath, Link, topicPath } from '../router';
import { Table } from '../table';
import { GroupLag } from './group-lag';
import { Configs } from './configs';
import { Partitions } from './partitions';
import { Records } from './records';
import { Segments } from './segments';
import { TrimDialog } from './trim-dialog';

const SchemasTopic = '_schemas';

const tabs = [['records', 'Messages'], ['partitions', 'Partitions'], ['groups', 'Groups'], ['segments', 'Segments'], ['configs', 'Configs'], ['history', 'History']] as const;

export function TopicPage({ name, tab: requested }: { name: string; tab: string }) {
  const tab = requested || 'records';
  const topic = useData<Topic>(url('topic', { name }), 2000);
  const { readOnly } = useDesk();
  const partitions = topic.data?.partitions ?? [];
  const [deletions, setDeletions] = useState(0);
  return <>
    <div class="heading topic-heading">
      <p class="crumb"><Link to="/topics">Topics</Link> /</p>
      <h1 title={name}>{name}</h1>
      {topic.data?.internal && <Badge tone="quiet">internal</Badge>}
      {!readOnly && topic.data && (!topic.data.internal || name === SchemasTopic) && <Actions topic={topic.data} reload={topic.reload} onDeletion={() => setDeletions(deletions + 1)} />}
    </div>
    <FindingsOf kind="topic" name={name} />
    <Shown from={topic}>{() => <>
      {topic.data?.mirror && <p class="notice">
        This topic is read-only until the mirror {topic.data.mirror} is promoted.
      </p>}
      <div class="topic-tabs">
        <nav class="tabs" aria-label="Topic tabs">{tabs.map(([id, title]) => <Link key={id} to={topicPath(name, id)} aria-current={tab === id ? 'page' : undefined}>{title}</Link>)}</nav>
        <dl class={tab === 'records' ? 'figures above-messages' : 'figures'}>
          <Figure name="Partitions" value={number(partitions.length)} />
          <Figure name="Replication factor" value={number(topic.data?.replicationFactor)} />
          <Figure name="Messages" value={number(partitions.some(({ start, end }) => start === undefined || end === undefined) ? undefined : partitions.reduce((sum, { start, end }) => sum + end! - start!, 0))} />
          <Figure name="Size" value={bytes(partitions.every(partition => partition.bytes === undefined) ? undefined : partitions.reduce((sum, partition) => sum + (partition.bytes ?? 0), 0))} />
          {partitions.length > 1 && <Figure name="Largest partition" value={skew(partitions)} />}
        </dl>
      </div>
      {tab === 'records' ? <Records key={deletions} topic={name} partitions={partitions.length} /> : tab === 'groups' ? <Readers topic={name} />
        : tab === 'history' ? <TopicHistory topic={name} /> : tab === 'segments' ? <Segments topic={name} /> : tab === 'configs' ? <Configs kind="topic" of={name} /> : <Partitions topic={name} replicationFactor={topic.data!.replicationFactor} partitions={partitions} reload={topic.reload} />}
    </>}</Shown>
    {topic.error && !topic.data && <Changes subject={{ topic: name }} />}
  </>;
}

/** How much more than its share the partition with the most records has. */
function skew(partitions: Partition[]) {
  const counts = partitions.map(({ start, end }) => (end ?? 0) - (start ?? 0));
  const all = counts.reduce((sum, some) => sum + some, 0);
  return all === 0 ? '–' : `${(Math.max(...counts) / all * counts.length).toFixed(1)} × average`;
}

function Readers({ topic }: { topic: string }) {
  const groups = useData<Groups>(url('groups', { topic }), 2000);
  return <Shown from={groups}>{data => <>
    {data.problem && <p class="notice">{data.problem}</p>}
    <Table<GroupRow> label="Groups that consume this topic" rows={data.groups} keyOf={group => group.id} sortedBy="Group" empty="No consumer group has committed offsets for this topic." columns={[
      { title: 'Group', by: group => group.id, cell: group => <Link to={groupPath(group.id)}>{group.id}</Link> },
      { title: 'Lag', right: true, by: group => group.lag, cell: group => <GroupLag group={group} /> },
      { title: 'State', by: group => group.state, cell: group => <>{group.state} <FindingMark kind="group" name={group.id} /></> },
      { title: 'Members', right: true, by: group => group.members, cell: group => number(group.members) },
    ]} />
  </>}</Shown>;
}

function Actions({ topic, reload, onDeletion }: { topic: Topic; reload: () => void; onDeletion: () => void }) {
  const { say } = useDesk();
  const { may } = useRights({ topic: topic.name });
  const [open, setOpen] = useState('');
  const close = (done?: string) => {
    // A deletion that has failed may have changed some partitions.
    if (open === 'purge' || open === 'trim') onDeletion();
    setOpen('');
    if (done) { say(done); reload(); }
  };
  return <div class="buttons">
    {!topic.internal && may('Alter') && <button onClick={() => setOpen('grow')}>Add partitions</button>}
    {!topic.internal && may('DescribeConfigs') && <button onClick={() => setOpen('clone')}>Clone</button>}
    {!topic.internal && may('Delete') && <button onClick={() => setOpen('trim')}>Trim</button>}
    {!topic.internal && may('Delete') && <button onClick={() => setOpen('purge')}>Purge</button>}
    {may('Delete') && <button class="danger" onClick={() => setOpen('delete')}>Delete</button>}
    {open === 'grow' && <Dialog title="Add partitions" action="Add" onClose={close} onSubmit={form => change('topic/partitions', { name: topic.name, partitions: Number(form.get('partitions')) })}>
      <p>Keys may map to different partitions afterwards. Partitions cannot be removed.</p>
      <Field label="Total partitions"><input name="partitions" type="number" min={topic.partitions.length + 1} defaultValue={`${topic.partitions.length + 1}`} required autofocus /></Field>
    </Dialog>}
    {open === 'trim' && <TrimDialog topic={topic.name} onClose={close} />}
    {open === 'clone' && <Dialog title={`Clone ${topic.name}`} action="Create" onClose={close} onSubmit={async form => {
      const name = String(form.get('name')).trim();
      const own = (await get<Config[]>(url('configs', { kind: 'topic', of: topic.name }))).filter(config => config.own && !config.readOnly);
      const done = await change('topics', { name, partitions: topic.partitions.length, replicas: topic.replicationFactor, configs: Object.fromEntries(own.map(config => [config.name, config.value])) });
      say(done);
      go(topicPath(name));
      return undefined;
    }}>
      <p>The new topic gets the same partition count, replication factor and configs. Messages are not copied.</p>
      <Field label="Name"><input name="name" required autofocus autocomplete="off" spellcheck={false} /></Field>
    </Dialog>}
    {(open === 'purge' || open === 'delete') && <Dialog danger title={open === 'purge' ? `Delete all messages of ${topic.name}?` : `Delete ${topic.name}?`} action={open === 'purge' ? 'Purge' : 'Delete'} onClose={close}
      onSubmit={async form => {
        if (form.get('name') !== topic.name) throw new Error(`Type ${topic.name} to confirm.`);
        const done = await change(`topic/${open}`, { name: topic.name });
        if (open === 'delete') { say(done); go('/topics'); return undefined; }
        return done;
      }}>
      <p>{open === 'purge' ? 'The topic and its end offsets are kept. This cannot be undone.' : 'The topic and all its messages are deleted. This cannot be undone.'}</p>
      {topic.name === SchemasTopic && <p class="notice bad">
        The schema registry stores its data in this topic. Every schema, subject and compatibility setting is lost. Consumers can no longer
        decode existing messages that have a schema ID, and new schemas may get the same IDs.
      </p>}
      <RecentUsers topic={topic.name} />
      <Field label={`Type ${topic.name} to confirm`}><input name="name" required autofocus autocomplete="off" spellcheck={false} /></Field>
    </Dialog>}
  </div>;
}
