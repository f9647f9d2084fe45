import type { JSX } from 'preact';
import { Badge, type Tone } from '../parts';
import type { ConnectorStatus, Instance } from './types';

const TaskFailed = 'TASK FAILED';

const tones = new Map<string, Tone>([
  ['RUNNING', 'good'],
  ['PAUSED', 'quiet'],
  ['STOPPED', 'quiet'],
  ['FAILED', 'bad'],
  [TaskFailed, 'bad'],
]);

export function failedInstances({ instance, tasks }: ConnectorStatus): Instance[] {
  return [instance, ...tasks].filter(({ state }) => state === 'FAILED');
}

/** Connect reports a connector as running even if its tasks have failed, have no worker, or do not exist. */
export function overallState(status: ConnectorStatus): string {
  const { instance, tasks } = status;
  if (instance.state !== 'RUNNING') return instance.state;
  if (failedInstances(status).length > 0) return TaskFailed;
  if (tasks.length === 0) return 'NO TASKS';
  return tasks.some(task => task.state === 'UNASSIGNED') ? 'TASK UNASSIGNED' : instance.state;
}

export function runningTasks({ tasks }: ConnectorStatus): string {
  return `${tasks.filter(task => task.state === 'RUNNING').length} of ${tasks.length}`;
}

export function StateBadge({ state }: { state: string }): JSX.Element {
  return <Badge tone={tones.get(state) ?? 'warn'}>{state.toLowerCase()}</Badge>;
}
