import { useState } from 'preact/hooks';
import { change, type RecordLine } from '../api';
import { isCompleteText } from '../content';
import { count } from '../format';
import { Dialog, Field } from '../parts';

const parts = [['key', 'Key', 1], ['value', 'Value', 6]] as const;

/** The server copies the stored bytes. Only a key or a value that the user has edited is sent as text. */
export function ResendDialog({ topic, records, onClose }: { topic: string; records: RecordLine[]; onClose: (done?: string) => void }) {
  const [edits, setEdits] = useState<{ key?: string; value?: string }>({});
  const single = records.length === 1 && !records[0]!.isDecoded ? records[0] : undefined;
  const onSubmit = (form: FormData) => change('records/resend', {
    topic,
    target: String(form.get('target')).trim(),
    keepsPartitions: form.get('partitions') === 'auto' ? null : form.get('partitions') === 'same',
    records: records.map(({ partition, offset, time }) => ({ partition, offset, time, ...edits })),
  });
  return (
    <Dialog title={`Resend ${count(records.length, 'message')}`} action="Resend" onClose={onClose} onSubmit={onSubmit}>
      <p>Each copy gets a new offset and timestamp. Headers, and keys and values that you do not edit, keep their exact bytes.</p>
      <Field label="To topic"><input name="target" defaultValue={topic} required autofocus autocomplete="off" spellcheck={false} /></Field>
      <Field label="Partition" hint="Automatic keeps the partition if both topics have as many and the key is unchanged.">
        <select name="partitions">
          <option value="auto">Automatic</option>
          <option value="same">Same as the original</option>
          <option value="key">By key</option>
        </select>
      </Field>
      {single && parts.filter(([part]) => isCompleteText(single[part])).map(([part, label, rows]) =>
        <Field key={part} label={label} hint={edits[part] === undefined ? 'Unchanged' : 'Edited'}>
          <textarea rows={rows} spellcheck={false} defaultValue={single[part]?.text}
            onInput={event => setEdits({ ...edits, [part]: event.currentTarget.value })} />
        </Field>)}
    </Dialog>
  );
}
