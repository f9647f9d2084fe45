import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { change, type Group, post, type ResetRow } from '../api';
import { count, number } from '../format';
import { Dialog, Field } from '../parts';
import { PartitionField, PositionField, positionOf } from '../position-field';
import { usePreview } from '../preview';

/** Says what would refuse or undo a reset. */
export function ResetWarning({ group }: { group: Group }): JSX.Element | null {
  if (group.members.length > 0) {
    return <p class="notice">
      The group has {count(group.members.length, 'active member')}: {group.members.map(member => member.client).join(', ')}.
      Stop them before resetting offsets.
    </p>;
  }
  if (!group.commitsWithoutMembers) return null;
  return <p class="notice">
    The group has no members, but its offsets have just been committed.
    If a consumer that assigns its partitions itself is still running, stop it, or it will overwrite the reset.
  </p>;
}

function ResetTable({ rows }: { rows: ResetRow[] }) {
  const notes = rows.flatMap(row => row.note ?? []);
  return <>
    <p role="status">This is a preview. Nothing has changed yet.</p>
    {notes.length > 0 && <p class="notice">
      {notes[0]}{notes.length > 1 && ` The offset is outside the log in ${count(notes.length, 'partition')}.`}
    </p>}
    <table class="preview">
      <thead><tr><th>Partition</th><th class="right">Current offset</th><th class="right">New offset</th></tr></thead>
      <tbody>{rows.map(row => <tr key={`${row.topic}-${row.partition}`}>
        <td>{row.topic}-{row.partition}</td><td class="right">{number(row.from)}</td><td class="right">{number(row.to)}</td>
      </tr>)}</tbody>
    </table>
  </>;
}

/** Resets offsets to exactly those of its preview. Without a group, it asks for the ID of one. */
export function ResetDialog({ group, onClose }: { group?: Group; onClose: (done?: string) => void }): JSX.Element {
  const [to, setTo] = useState('earliest');
  const preview = usePreview<ResetRow[]>();
  const topics = [...new Set(group?.partitions.map(partition => partition.topic))];
  const onSubmit = (form: FormData) => {
    const typed = (name: string) => String(form.get(name)).trim();
    const request = { id: group?.id ?? typed('id'), topic: typed('topic') || null, to, ...positionOf(form, to) };
    if (preview.shown) return preview.apply(change('group/reset', { ...request, shown: preview.shown }));
    return preview.load(post<ResetRow[]>('group/preview', request));
  };
  return (
    <Dialog title="Reset offsets" action={preview.shown ? 'Reset' : 'Preview'} onClose={onClose} onSubmit={onSubmit}>
      {group && <ResetWarning group={group} />}
      <div class="fields" onInput={preview.discard}>
        {!group && <Field label="Group ID" hint="This creates a consumer group. A share group cannot use the same ID.">
          <input name="id" required autofocus autocomplete="off" spellcheck={false} />
        </Field>}
        <Field label="Reset to">
          <select name="to" value={to} onInput={event => setTo(event.currentTarget.value)}>
            <option value="earliest">Earliest: consume everything again</option>
            <option value="latest">Latest: skip the remaining messages</option>
            <option value="time">A timestamp</option>
            <option value="offset">An offset</option>
          </select>
        </Field>
        <PositionField kind={to} />
        <Field label="Topic" hint={topics.length > 0 ? "Leave it empty for all of the group's topics." : undefined}>
          <input name="topic" list="group-topics" required={topics.length === 0} autocomplete="off" spellcheck={false} />
        </Field>
        <datalist id="group-topics">{topics.map(topic => <option key={topic} value={topic} />)}</datalist>
        <PartitionField />
      </div>
      {preview.shown && <ResetTable rows={preview.shown} />}
    </Dialog>
  );
}
