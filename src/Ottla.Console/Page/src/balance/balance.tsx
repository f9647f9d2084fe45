import { url, useData } from '../api';
import { bytes, count } from '../format';
import { Figure, Shown } from '../parts';
import { Link } from '../router';
import { LoadTable } from './load-table';
import { MoveTable } from './move-table';
import type { Balance, Load, Moves } from './types';

function SkewFigure({ name, of, balance }: { name: string; of: keyof Load; balance: Balance }) {
  const [now, planned] = [balance.skew[of], balance.plannedSkew[of]];
  return <Figure name={name} value={`${now}%`} tone={planned < now ? 'warn' : undefined}
    note={planned === now ? undefined : `${planned}% after the plan`} />;
}

const Progress = ({ active }: { active: Moves }) => <>
  <h2>In progress</h2>
  <p class="progress">
    <progress aria-label="Bytes copied" value={active.copied} max={Math.max(1, active.bytes)} />
    {count(active.count, 'partition')}, {bytes(active.copied)} of {bytes(active.bytes)} copied
  </p>
  <MoveTable label="Moves in progress" moves={active} />
</>;

function Plan({ balance: { planned, active, brokers } }: { balance: Balance }) {
  if (!planned) {
    return <p class="notice">
      There is no plan while a broker is offline or has replicas on a failed disk.
      Repair it, or replace its replicas with <code>ottla rebalance --drain</code>.
    </p>;
  }
  if (planned.count === 0) return <div class="empty">No {active.count > 0 && 'further '}moves are needed.</div>;
  // The cluster does not record whether an empty broker is new or has been drained.
  const refilled = brokers.filter(broker => broker.now.replicas === 0 && broker.planned.replicas > 0);
  return <>
    {refilled.map(({ id }) => <p class="notice" key={id}>
      Broker {id} has no replicas, and the plan would fill it. If you have drained it, do not start the plan:
      stop and unregister the broker, or set its <code>cordoned.log.dirs</code> to <code>*</code>.
    </p>)}
    <p class="lead">
      {count(planned.count, 'partition')} to change, {bytes(planned.bytes)} to copy.{' '}
      {refilled.length > 0 ? 'Otherwise, start' : 'Start'} the plan with <code>ottla rebalance --execute</code>.
    </p>
    <MoveTable label="Planned moves" moves={planned} />
  </>;
}

/** How evenly the brokers are loaded, what is moving, and what a rebalance would still move. */
export function BalancePage() {
  const balance = useData<Balance>(url('balance'), 1000);
  return <>
    <p class="crumb"><Link to="/brokers">Brokers</Link></p>
    <h1>Balance</h1>
    <p class="lead">
      Skew is the difference between the most and the least loaded broker. Moves in progress count as complete.
    </p>
    <Shown from={balance}>{data => <>
      {data.warnings.map(warning => <p class="notice" key={warning}>{warning}</p>)}
      <dl class="figures">
        <SkewFigure name="Replica skew" of="replicas" balance={data} />
        <SkewFigure name="Leader skew" of="leaders" balance={data} />
        <SkewFigure name="Size skew" of="bytes" balance={data} />
      </dl>
      <LoadTable brokers={data.brokers} />
      {data.active.count > 0 && <Progress active={data.active} />}
      <h2>Plan</h2>
      {data.blocked > 0 && <p class="notice">
        {count(data.blocked, 'partition')} cannot leave a cordoned broker without losing a replica or a rack.
      </p>}
      <Plan balance={data} />
    </>}</Shown>
  </>;
}
