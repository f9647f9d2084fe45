import { useState } from 'preact/hooks';
import { change, type Partition, type PlanRow, post, sentence } from '../api';
import { useDesk } from '../desk';
import { bytes, count, number } from '../format';
import { Badge, Dialog, Field } from '../parts';
import { usePreview } from '../preview';
import { useRights } from '../rights';
import { Link } from '../router';
import { Table } from '../table';

const Replicas = ({ of: { replicas, isr, move } }: { of: Partition }) => <span class="replicas">{replicas.map(id => {
  const [look, what] = move?.adding.includes(id) ? ['new', 'is being added'] : isr.includes(id) ? ['in', 'is in the ISR'] : ['out', 'is out of sync'];
  return <span key={id} class={look} title={`Broker ${id} ${what}`}>{id}{look !== 'in' && <span class="hidden"> ({what})</span>}</span>;
})}</span>;

/** A topic's partitions: who leads, who has copies, and how to change that. */
export function Partitions({ topic, replicationFactor, partitions, reload }: { topic: string; replicationFactor: number; partitions: Partition[]; reload: () => void }) {
  const { say, outage } = useDesk();
  const readOnly = !useRights().mayChange('Alter');
  const isUp = (id: number) => id >= 0 && !outage?.downNodes.includes(id);
  const [isPlanning, setPlanning] = useState(false);
  const act = async (path: string) => {
    try { say(await change(path, { name: topic })); } catch (fault) { say(sentence(fault)); }
    reload();
  };
  const moving = partitions.filter(partition => partition.move);
  const astray = partitions.filter(partition => partition.leader >= 0 && partition.leader !== partition.replicas[0] && !partition.move);
  return <>
    {moving.length > 0 && <Progress of={moving} onCancel={readOnly ? undefined : () => act('topic/stay')} />}
    <div class="tools">
      {!readOnly && <button onClick={() => setPlanning(true)}>Reassign partitions</button>}
      {!readOnly && !outage && astray.length > 0 && <button onClick={() => act('topic/elect')} title="The first replica of a partition is its preferred leader">Elect preferred leaders ({astray.length})</button>}
      <Link to={`/live?${new URLSearchParams({ topic })}`}>Show on the Live page</Link>
    </div>
    <Table<Partition> label="Partitions" rows={partitions} keyOf={partition => partition.index} empty="" columns={[
      { title: 'Partition', by: partition => partition.index, cell: partition => partition.index },
      { title: 'Leader', by: partition => partition.leader, cell: partition => isUp(partition.leader) ? partition.leader : <Badge tone="bad">offline</Badge> },
      { title: 'Replicas', cell: partition => <Replicas of={{ ...partition, isr: partition.isr.filter(isUp) }} /> },
      { title: 'ISR', cell: partition => partition.isr.filter(isUp).join(', ') || '–' },
      ...partitions.some(partition => partition.elr?.length) ? [{ title: 'Eligible leaders', wide: true, cell: (partition: Partition) => partition.elr?.join(', ') || '–' }] : [],
      { title: 'Start offset', right: true, wide: true, by: partition => partition.start, cell: partition => number(partition.start) },
      { title: 'End offset', right: true, by: partition => partition.end, cell: partition => number(partition.end) },
      { title: 'Size', right: true, by: partition => partition.bytes, cell: partition => bytes(partition.bytes) },
    ]} />
    {isPlanning && <Moving topic={topic} replicationFactor={replicationFactor} partitions={partitions} onClose={done => { setPlanning(false); if (done) { say(done); reload(); } }} />}
  </>;
}

function Progress({ of, onCancel }: { of: Partition[]; onCancel?: () => void }) {
  const isKnown = of.every(partition => partition.move!.copied !== undefined && partition.bytes !== undefined);
  const copied = of.reduce((sum, partition) => sum + (partition.move!.copied ?? 0), 0);
  const total = of.reduce((sum, partition) => sum + (partition.bytes ?? 0) * partition.move!.adding.length, 0);
  return <div class="notice moving" role="status">
    <span>Reassigning {count(of.length, 'partition')}{isKnown && `: ${bytes(Math.min(copied, total))} of ${bytes(total)} copied`}</span>
    {isKnown && <progress aria-label="Copied" max={Math.max(total, 1)} value={total === 0 ? 1 : copied} />}
    {onCancel && <button class="small" onClick={onCancel}>Cancel reassignment</button>}
  </div>;
}

function Moving({ topic, replicationFactor, partitions, onClose }: { topic: string; replicationFactor: number; partitions: Partition[]; onClose: (done?: string) => void }) {
  const { overview } = useDesk();
  const { shown: plan, discard, load, apply } = usePreview<PlanRow[]>();
  const moving = partitions.filter(partition => partition.move).length;
  const brokers = overview.data?.brokers.filter(broker => !broker.isFenced) ?? [];
  const size = new Map(partitions.map(partition => [partition.index, partition.bytes ?? 0]));
  const copies = plan?.map(row => ({ partition: row.partition, count: row.to.filter(id => !row.from.includes(id)).length })) ?? [];
  return <Dialog title={`Reassign the partitions of ${topic}`} action={plan?.length ? 'Reassign' : 'Preview'} onClose={onClose} onSubmit={async form => {
    if (plan?.length) return apply(change('topic/move', { name: topic, targets: plan.map(row => ({ partition: row.partition, from: row.from, replicas: row.to })) }));
    return load(post<PlanRow[]>('topic/plan', { name: topic, brokers: form.getAll('broker').map(Number), replicas: Number(form.get('replicas')) }));
  }}>
    {moving > 0 && <p class="notice">A reassignment of {count(moving, 'partition')} is in progress. The plan starts from its result, and replaces it where they differ.</p>}
    <fieldset onChange={discard}>
      <legend>Target brokers</legend>
      {brokers.map(broker => <label key={broker.id} class="check"><input type="checkbox" name="broker" value={broker.id} defaultChecked /> {broker.id}{broker.rack && ` (${broker.rack})`}</label>)}
    </fieldset>
    <Field label="Replication factor"><input name="replicas" type="number" min="1" max={brokers.length} defaultValue={replicationFactor} required onInput={discard} /></Field>
    <div role="status">
      {plan?.length === 0 && <p>No change is needed: replicas and leaders are already balanced.</p>}
      {plan && plan.length > 0 && <>
        <p>{count(plan.length, 'partition')} to change, {count(copies.reduce((sum, copy) => sum + copy.count, 0), 'replica')} and {bytes(copies.reduce((sum, copy) => sum + copy.count * (size.get(copy.partition) ?? 0), 0))} to copy. This is a preview.</p>
        <div class="preview-rows" tabIndex={0} role="region" aria-label="Plan"><table class="preview"><thead><tr><th>Partition</th><th>Current replicas</th><th>New replicas</th></tr></thead>
          <tbody>{plan.map(row => <tr key={row.partition}><td>{row.partition}</td><td>{row.from.join(', ')}</td><td>{row.to.join(', ')}</td></tr>)}</tbody></table></div>
      </>}
    </div>
  </Dialog>;
}
