import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { change, get, url } from '../api';
import { type Formats, type Part, windowExample } from '../formats/formats';
import { Dialog, Field } from '../parts';
import { useSubjects } from '../schemas/use-subjects';
import { EncodingField } from './encoding-field';
import { type Encoding, type ProduceDraft, originalPartition, recordsOf } from './produce-draft';

type TextName = Exclude<keyof ProduceDraft, 'hasKey' | 'encodings' | 'original'>;

/** Names the partition of a key, except for a key that a schema encodes. */
function useKeyHint(topic: string, key: string, { format = '', subject }: Encoding): string {
  const [partition, setPartition] = useState<number>();
  useEffect(() => {
    setPartition(undefined);
    if (!key || subject) return undefined;
    const abort = new AbortController();
    const address = url('place', { topic, key, keyFormat: format });
    get<{ partition: number }>(address, abort.signal).then(found => setPartition(found.partition), () => {});
    return () => abort.abort();
  }, [key, format, subject]);
  if (partition !== undefined) return `Maps to partition ${partition}`;
  return windowExample(format) ?? 'Messages with the same key stay in order';
}

/** Produces one message, a tombstone, or one message per line. `onProduced` gets the form for the next message. */
export function ProduceDialog({ topic, partitions, formats, initial, onProduced, onClose }: {
  topic: string;
  partitions: number;
  formats: Formats;
  initial: ProduceDraft;
  onProduced: (next: ProduceDraft) => void;
  onClose: (done?: string) => void;
}): JSX.Element {
  const [draft, setDraft] = useState(initial);
  const subjects = useSubjects();
  /** Undefined while the registry has not reported whether the topic has a schema. */
  const encodingOf = (part: Part, names: string[] | undefined): Encoding | undefined => {
    const format = formats[`${part}Format`];
    const registered = names && { subject: names.find(name => name === `${topic}-${part}`) };
    return draft.encodings[part] ?? (format ? { format } : registered);
  };
  const keyEncoding = encodingOf('key', subjects.names);
  const valueEncoding = encodingOf('value', subjects.names);
  const hashHint = useKeyHint(topic, draft.key, keyEncoding ?? {});
  const inherited = originalPartition(draft);
  const placeHint = inherited === undefined ? hashHint : `Automatic uses partition ${inherited}, as the original has`;
  const keyHint = draft.mode === 'tombstone' ? 'Automatic reads the topic to find the partitions that hold the key' : placeHint;
  const awaitEncoding = async (part: Part, isSent: boolean): Promise<Encoding> => {
    if (!isSent) return {};
    const encoding = encodingOf(part, subjects.names) ?? encodingOf(part, (await subjects.loading).names);
    if (!encoding) throw new Error(`Nothing was produced, because the topic may have a schema. Choose how to encode ${part}s.`);
    return encoding;
  };

  const edit = (changed: Partial<ProduceDraft>) => setDraft(known => ({ ...known, ...changed }));
  const bind = (name: TextName) => {
    const update = (event: { currentTarget: { value: string } }) => edit({ [name]: event.currentTarget.value });
    return { name, value: draft[name], onInput: update, onChange: update };
  };
  const onSubmit = async () => {
    const records = recordsOf(draft);
    const key = await awaitEncoding('key', records.some(record => record.key !== null));
    const value = await awaitEncoding('value', draft.mode !== 'tombstone');
    const done = await change('records', {
      topic,
      partition: draft.partition ? Number(draft.partition) : inherited ?? null,
      records,
      keyFormat: key.format,
      keySubject: key.subject,
      valueFormat: value.format,
      valueSubject: value.subject,
      valueMessage: draft.valueMessage,
    });
    // A tombstone deletes a key, so the form never starts with one.
    onProduced({ ...draft, value: '', mode: draft.mode === 'tombstone' ? 'one' : draft.mode });
    return done;
  };

  return (
    <Dialog title={`Produce to ${topic}`} action="Produce" onClose={onClose} onSubmit={onSubmit}>
      {topic === '_schemas' && <p class="notice">A message in this topic can change or delete the registry's schemas.</p>}
      {subjects.problem && <p class="notice">The schemas are unknown. {subjects.problem}</p>}
      <div class="produce-form">
        <Field label="Mode">
          <select {...bind('mode')}>
            <option value="one">One message</option>
            <option value="lines">One message per line</option>
            <option value="tombstone">Tombstone (deletes the key in a compacted topic)</option>
          </select>
        </Field>
        <Field label="Partition">
          <select {...bind('partition')}>
            <option value="">Automatic (by key, or in turn)</option>
            {Array.from({ length: partitions }, (_, at) => <option key={at} value={at}>{at}</option>)}
          </select>
        </Field>
        <Field label="Key" hint={keyHint}>
          <input name="key" autocomplete="off" spellcheck={false} value={draft.key}
            onInput={({ currentTarget: { value } }) => edit({ key: value, hasKey: value !== '' })} />
        </Field>
        <div>
          <EncodingField part="key" encoding={keyEncoding} subjects={subjects.names ?? []}
            onChange={key => edit({ encodings: { ...draft.encodings, key } })} />
          <label class="check">
            <input type="checkbox" checked={draft.hasKey} onChange={event => edit({ hasKey: event.currentTarget.checked })} />
            Send a key
          </label>
        </div>
        {draft.mode !== 'tombstone' && <>
          <Field label={draft.mode === 'lines' ? 'Messages' : 'Value'}>
            <textarea {...bind('value')} rows={7} autofocus spellcheck={false} />
          </Field>
          <div>
            <EncodingField part="value" encoding={valueEncoding} subjects={subjects.names ?? []}
              onChange={value => edit({ encodings: { ...draft.encodings, value } })} />
            {valueEncoding?.subject && <Field label="Message type" hint="Protobuf only">
              <input {...bind('valueMessage')} placeholder="The first" autocomplete="off" />
            </Field>}
          </div>
        </>}
        <Field label="Headers" hint="One per line, such as trace=4711">
          <textarea {...bind('headers')} rows={2} spellcheck={false} />
        </Field>
        {draft.mode === 'lines' && <Field label="Key separator" hint="A line without it gets the key above">
          <input {...bind('separator')} placeholder="None" />
        </Field>}
      </div>
    </Dialog>
  );
}
