import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { change, post } from '../api';
import { count, number } from '../format';
import { Dialog, Field } from '../parts';
import { PartitionField, PositionField, positionOf } from '../position-field';
import { usePreview } from '../preview';

interface DeletionRow { partition: number; start: number; newStart: number }
interface DeletionPlan { name: string; topicId: string; rows: DeletionRow[] }

function DeletionTable({ rows }: { rows: DeletionRow[] }) {
  const total = rows.reduce((sum, row) => sum + row.newStart - row.start, 0);
  if (total === 0) return <p role="status">There are no messages before that point.</p>;
  return <>
    <p role="status">This deletes {count(total, 'message')}, and cannot be undone. Nothing has changed yet.</p>
    <table class="preview">
      <thead><tr><th>Partition</th><th class="right">Start offset</th><th class="right">New start offset</th></tr></thead>
      <tbody>{rows.map(row => <tr key={row.partition}>
        <td>{row.partition}</td><td class="right">{number(row.start)}</td><td class="right">{number(row.newStart)}</td>
      </tr>)}</tbody>
    </table>
    <label class="check"><input type="checkbox" required /> Allow these messages to be deleted</label>
  </>;
}

/** Deletes the messages before a time or an offset, exactly as its preview shows. */
export function TrimDialog({ topic, onClose }: { topic: string; onClose: (done?: string) => void }): JSX.Element {
  const [before, setBefore] = useState('time');
  const preview = usePreview<DeletionPlan>();
  const canDelete = Boolean(preview.shown?.rows.length);
  const onSubmit = (form: FormData) => canDelete
    ? preview.apply(change('topic/trim', preview.shown))
    : preview.load(post<DeletionPlan>('topic/trim/preview', { name: topic, before, ...positionOf(form, before) }));
  return (
    <Dialog title={`Delete old messages of ${topic}`} action={canDelete ? 'Delete' : 'Preview'} danger={canDelete}
      onClose={onClose} onSubmit={onSubmit}>
      <div class="fields" onInput={preview.discard}>
        <Field label="Delete before">
          <select value={before} onInput={event => setBefore(event.currentTarget.value)}>
            <option value="time">A timestamp</option>
            <option value="offset">An offset</option>
          </select>
        </Field>
        <PositionField kind={before} />
        <PartitionField />
      </div>
      {preview.shown && <DeletionTable rows={preview.shown.rows} />}
    </Dialog>
  );
}
