import type { JSX } from 'preact';
import { change } from '../api';
import { Dialog } from '../parts';
import type { Action } from './types';

interface Props { name: string; action: Action; onClose: (done?: string) => void }

function effectOf({ verb, task }: Action): string {
  switch (verb) {
    case 'Pause': return 'Its tasks copy no records until you resume it.';
    case 'Resume': return 'Its tasks continue to copy records. A failed task still needs a restart.';
    case 'Restart': {
      const subject = task === undefined ? 'All its tasks start' : 'The task starts';
      return `${subject} again at the last committed offsets, so some records may be copied twice.`;
    }
  }
}

export function ActionDialog({ name, action, onClose }: Props): JSX.Element {
  const { verb, task } = action;
  const target = task === undefined ? name : `task ${task} of ${name}`;
  const send = (): Promise<string> => change(`connector/${verb.toLowerCase()}`, { name, task });
  return (
    <Dialog title={`${verb} ${target}`} action={verb} onSubmit={send} onClose={onClose}>
      <p>{effectOf(action)}</p>
    </Dialog>
  );
}
