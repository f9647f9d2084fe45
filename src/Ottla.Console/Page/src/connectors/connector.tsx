import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { url, useData } from '../api';
import { useDesk } from '../desk';
import { number } from '../format';
import { Figure, Shown } from '../parts';
import { groupPath, Link } from '../router';
import { ActionDialog } from './action-dialog';
import { FailureCard } from './failure-card';
import { failedInstances, overallState, runningTasks, StateBadge } from './state';
import { TaskTable } from './task-table';
import { TopicLinks } from './topic-links';
import type { Action, Connector, ConnectorDetails } from './types';

/** Connect applies an action a moment after it has accepted it. */
const RefreshMs = 2000;

function verbsFor(state: string): Action['verb'][] {
  if (state === 'STOPPED') return ['Resume'];
  return [state === 'PAUSED' ? 'Resume' : 'Pause', 'Restart'];
}

function Summary({ connector: { status, lag, hasGroup } }: { connector: Connector }): JSX.Element {
  return <>
    <dl class="figures">
      <Figure name="State" value={<StateBadge state={overallState(status)} />} />
      <Figure name="Type" value={status.type} />
      <Figure name="Running tasks" value={runningTasks(status)} />
      {status.type !== 'source' && <Figure name="Lag" value={number(lag)} />}
    </dl>
    <dl class="properties">
      <dt>Topics</dt>
      <dd><TopicLinks topics={status.topics} /></dd>
      {status.group && <>
        <dt>Group</dt>
        <dd>{hasGroup ? <Link to={groupPath(status.group)}>{status.group}</Link> : status.group}</dd>
      </>}
      <dt>Worker</dt>
      <dd>{status.instance.worker}</dd>
    </dl>
  </>;
}

export function ConnectorPage({ name }: { name: string }): JSX.Element {
  const { say, readOnly } = useDesk();
  const details = useData<ConnectorDetails>(url('connector', { name }), RefreshMs, false);
  const [action, setAction] = useState<Action>();
  const mayChange = !readOnly && details.data?.rights.changesConnectors;
  const verbs = mayChange && details.data ? verbsFor(details.data.connector.status.instance.state) : [];
  const restartTask = (task?: number): void => setAction({ verb: 'Restart', task });
  const closeDialog = (done?: string): void => {
    setAction(undefined);
    if (done) say(done);
    details.reload();
  };
  return <>
    <p class="crumb"><Link to="/connect">Kafka Connect</Link></p>
    <div class="heading">
      <h1>{name}</h1>
      <div class="buttons">
        {verbs.map(verb => <button key={verb} onClick={() => setAction({ verb })}>{verb}</button>)}
      </div>
    </div>
    <Shown from={details}>{({ connector, rights }) => <>
      <Summary connector={connector} />
      {failedInstances(connector.status).map(instance => (
        <FailureCard key={`${instance.task}`} instance={instance} seesFailures={rights.seesFailures} />
      ))}
      <h2>Tasks</h2>
      <TaskTable tasks={connector.status.tasks} onRestart={mayChange ? restartTask : undefined} />
    </>}</Shown>
    {action && <ActionDialog name={name} action={action} onClose={closeDialog} />}
  </>;
}
