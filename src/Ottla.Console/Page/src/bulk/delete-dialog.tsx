import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { change, sentence } from '../api';
import { count, printable } from '../format';
import { Badge, Dialog, Field } from '../parts';
import { TopicsInUse } from './topics-in-use';

export type Kind = 'topic' | 'group';

export interface Candidate {
  name: string;
  /** What helps to decide, such as the size. */
  note: string;
  isHidden: boolean;
}

const consequences: Record<Kind, string> = {
  topic: 'These topics and all their messages are deleted. This cannot be undone.',
  group: 'These groups and their committed offsets are deleted. A group with active members cannot be deleted.',
};

/**
 * Deletes with one request each, so that every deletion has its own authorization, error and line in the audit log.
 * A failure does not stop the others, and closing the dialog does.
 */
export function DeleteDialog({ kind, candidates, onDeleted, onClose }: {
  kind: Kind;
  candidates: Candidate[];
  onDeleted: (name: string) => void;
  onClose: (done?: string) => void;
}): JSX.Element {
  const [remaining, setRemaining] = useState(candidates);
  const [errors, setErrors] = useState(new Map<string, string>());
  const isClosed = useRef(false);
  useLayoutEffect(() => () => {
    isClosed.current = true;
  }, []);

  const onSubmit = async (form: FormData) => {
    if (kind === 'topic' && form.get('confirmation') !== 'delete') throw new Error('Type delete to confirm.');
    const failures = new Map<string, string>();
    for (const { name } of remaining) {
      try {
        await change(`${kind}/delete`, { name });
        setRemaining(known => known.filter(candidate => candidate.name !== name));
        onDeleted(name);
      } catch (fault) {
        failures.set(name, sentence(fault));
      }
      if (isClosed.current) return undefined;
      setErrors(new Map(failures));
    }
    if (failures.size > 0) throw new Error(`Deleting ${count(failures.size, kind)} failed. The list shows why.`);
    return `Deleted ${count(candidates.length, kind)}.`;
  };
  const deletedCount = candidates.length - remaining.length;
  const progress = deletedCount > 0 ? `Deleted ${deletedCount} of ${count(candidates.length, kind)}.` : undefined;

  return (
    <Dialog danger title={`Delete ${count(remaining.length, kind)}?`} action="Delete" onSubmit={onSubmit}
      onClose={done => onClose(done ?? progress)}>
      <p>{consequences[kind]}</p>
      <ul class="candidates" tabIndex={-1} autofocus aria-label={`Selected ${kind}s`}>
        {remaining.map(({ name, note, isHidden }) => (
          <li key={name}>
            <strong>{printable(name)}</strong> <small>{note}</small>
            {isHidden && <Badge tone="quiet">hidden by the search</Badge>}
            {errors.has(name) && <p>{errors.get(name)}</p>}
          </li>
        ))}
      </ul>
      {kind === 'topic' && <TopicsInUse topics={remaining.map(({ name }) => name)} />}
      <p role="status">{progress}</p>
      {kind === 'topic' && <Field label="Type delete to confirm">
        <input name="confirmation" required autocomplete="off" autocapitalize="off" spellcheck={false} />
      </Field>}
    </Dialog>
  );
}
