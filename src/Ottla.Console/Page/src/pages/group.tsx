import { useState } from 'preact/hooks';
import { change, type Group, type Lag, type Member, url, useData } from '../api';
import { Changes } from '../history/changes';
import { LagChart } from '../history/lag-chart';
import { useDesk } from '../desk';
import { MemberEvents } from '../findings/event-lists';
import { messagePath } from '../findings/finding-card';
import { FindingsOf } from '../findings/findings';
import { count, duration, number, shortenNames } from '../format';
import { Dialog, Field, Figure, Shown } from '../parts';
import { useRights } from '../rights';
import { go, Link, topicPath } from '../router';
import { Table } from '../table';
import { ResetDialog, ResetWarning } from './reset-dialog';
import { State } from './groups';
import { Configs } from './configs';
import { QueueSection } from './queue';

export function GroupPage({ id }: { id: string }) {
  const group = useData<Group>(url('group', { id }), 2000);
  const { readOnly, say } = useDesk();
  const { may } = useRights({ group: id });
  const [moved, setMoved] = useState<Lag>();
  const [deleted, setDeleted] = useState<Lag>();
  const close = (done?: string) => { setMoved(undefined); setDeleted(undefined); if (done) { say(done); group.reload(); } };
  return <>
    <p class="crumb"><Link to="/groups">Groups</Link></p>
    <div class="heading"><h1 title={id}>{id}</h1>{!readOnly && group.data && <Actions group={group.data} reload={group.reload} />}</div>
    <FindingsOf kind="group" name={id} />
    <Shown from={group}>{data => {
      // while a leader is silent, the sum of the others would be too little
      const isKnown = !data.problem
        && data.partitions.every(partition => partition.committed === undefined || partition.end !== undefined);
      const lag = data.partitions.reduce((sum, partition) => sum + (partition.lag ?? 0), 0);
      const uncommitted = data.partitions.filter(partition => partition.committed === undefined).length;
      const hasOffsets = uncommitted < data.partitions.length;
      const lagNote = !hasOffsets ? 'no committed offsets'
        : uncommitted > 0 ? `excludes ${count(uncommitted, 'partition')} without a committed offset` : undefined;
      return <>
        {data.problem && <p class="notice">{data.problem}</p>}
        <dl class="figures">
          <Figure name="State" value={<State of={data.state} group={id} />} />
          <Figure name="Lag" value={isKnown && hasOffsets ? number(lag) : 'unknown'}
            note={data.problem ? undefined : lagNote} />
          {data.oldest && <Figure name="Oldest record has waited" note={`at offset ${data.oldest.offset} of ${shortenNames(data.oldest.topic)}-${data.oldest.partition}`}
            value={<Link to={messagePath(data.oldest.topic, data.oldest.partition, data.oldest.offset)}>{duration(data.oldest.waitingMs)}</Link>} />}
          <Figure name="Members" value={number(data.members.length)} />
        </dl>
        <LagChart key={id} group={id} lag={isKnown && hasOffsets ? lag : undefined} at={group.at} />
        {deleted && <Dialog danger title={`Delete the offset of ${deleted.topic}-${deleted.partition}?`} action="Delete" onClose={close}
          onSubmit={() => change('group/forget', { id, topic: deleted.topic, partition: deleted.partition })}>
          <p>The committed offset is {number(deleted.committed)}. Without it, the group's next consumer starts according to <code>auto.offset.reset</code>, and may skip or repeat messages.</p>
        </Dialog>}
        {moved && <Dialog title={`Reset the offset of ${moved.topic}-${moved.partition}`} action="Reset" onClose={close}
          onSubmit={form => change('group/reset', { id, topic: moved.topic, partition: moved.partition, to: 'offset', shown: [{ topic: moved.topic, partition: moved.partition, from: moved.committed, to: Number(form.get('value')) }] })}>
          <ResetWarning group={data} />
          <Field label="New offset" hint={`The end offset is ${number(moved.end)}`}><input name="value" type="number" min="0" max={moved.end} defaultValue={`${moved.committed ?? ''}`} required autofocus /></Field>
        </Dialog>}
        <h2>Partitions</h2>
        <Table<Lag> label="Partitions" rows={data.partitions} keyOf={row => `${row.topic}-${row.partition}`}
          empty={data.problem ? 'The offsets are unknown.' : 'The group has no committed offsets.'} columns={[
          { title: 'Topic', by: row => row.topic, cell: row => <Link to={topicPath(row.topic)}>{row.topic}</Link> },
          { title: 'Partition', right: true, by: row => row.partition, cell: row => row.partition },
          { title: 'Lag', right: true, by: row => row.lag, cell: row => number(row.lag) },
          { title: data.kind === 'share' ? 'Start offset' : 'Committed offset', right: true, by: row => row.committed, cell: row => number(row.committed) },
          { title: 'End offset', right: true, by: row => row.end, cell: row => number(row.end) },
          { title: 'Member', wide: true, by: row => row.member, cell: row => data.members.find(member => member.id === row.member)?.client ?? '–' },
          ...readOnly || data.members.length > 0 || data.kind === 'share' ? [] : [{ title: 'Actions', right: true, cell: (row: Lag) => row.committed !== undefined && <>
            {may('Read') && <button class="small" aria-label={`Reset the offset of ${row.topic}-${row.partition}`} onClick={() => setMoved(row)}>Reset</button>}{' '}
            {may('Delete') && <button class="small danger" aria-label={`Delete the offset of ${row.topic}-${row.partition}`} onClick={() => setDeleted(row)}>Delete</button>}</> }],
        ]} />
        {data.kind === 'share' && <QueueSection id={id} topics={data.partitions.map(row => row.topic)} />}
        <h2>Members</h2>
        <Table<Member> label="Members" rows={data.members} keyOf={member => member.id} empty="The group has no active members." columns={[
          { title: 'Client ID', by: member => member.client, cell: member => member.client },
          { title: 'Host', by: member => member.host, cell: member => member.host },
          { title: 'Partitions', cell: member => member.partitions.join(', ') || 'none' },
          { title: 'Member ID', wide: true, cell: member => <code>{member.id}</code> },
        ]} />
        <MemberEvents events={data.events} />
        {data.kind === 'share' && <><h2>Configs</h2><Configs kind="group" of={id} hidden={/^(consumer|streams)\./} /></>}
      </>;
    }}</Shown>
    <Changes subject={{ group: id }} />
  </>;
}

function Actions({ group, reload }: { group: Group; reload: () => void }) {
  const { say } = useDesk();
  const { may } = useRights({ group: group.id });
  const [open, setOpen] = useState('');
  const close = (done?: string) => { setOpen(''); if (done) { say(done); reload(); } };
  return <div class="buttons">
    {may('Read') && <button onClick={() => setOpen('reset')}>Reset offsets</button>}
    {may('Delete') && <button class="danger" onClick={() => setOpen('delete')}>Delete</button>}
    {open === 'reset' && <ResetDialog group={group} onClose={close} />}
    {open === 'delete' && <Dialog danger title={`Delete ${group.id}?`} action="Delete" onClose={close} onSubmit={async () => { say(await change('group/delete', { name: group.id })); go('/groups'); return undefined; }}>
      <p>Its committed offsets are deleted too. A new consumer in this group starts according to <code>auto.offset.reset</code>.</p>
    </Dialog>}
  </div>;
}
