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

/** Connect reports a connector as running even if all its tasks have failed. */
export function overallState(status: ConnectorStatus): string {
  const { state } = status.instance;
  return state === 'RUNNING' && failedInstances(status).length > 0 ? TaskFailed : state;
}

export function runningTasks({ tasks }: ConnectorStatus): string {
  return `${tasks.filter(task => task.state === 'RUNNING').length} of ${tasks.length}`;
}

export function StateBadge({ state }: { state: string }): JSX.Element {
  return <Badge tone={tones.get(state) ?? 'warn'}>{state.toLowerCase()}</Badge>;
}
