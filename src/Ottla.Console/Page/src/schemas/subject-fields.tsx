import { useEffect, useState } from 'preact/hooks';
import { get, url } from '../api';
import { Field } from '../parts';
import type { Subjects } from './types';

/** The fields of the Produce dialog that choose schemas. They are left out if the registry has no subject. A copy starts without a schema. */
export function SubjectFields({ topic, isCopy }: { topic: string; isCopy: boolean }) {
  const [subjects, setSubjects] = useState<string[]>([]);
  const [chosen, choose] = useState({ key: '', value: '' });
  useEffect(() => {
    const abort = new AbortController();
    get<Subjects>(url('subjects'), abort.signal).then(found => {
      const own = (part: string) => !isCopy && found.subjects.includes(`${topic}-${part}`) ? `${topic}-${part}` : '';
      setSubjects(found.subjects);
      choose({ key: own('key'), value: own('value') });
    }, () => {});
    return () => abort.abort();
  }, [topic]);
  if (subjects.length === 0) return null;

  const select = (part: 'key' | 'value') => (
    <select name={`${part}Subject`} value={chosen[part]} onChange={event => choose({ ...chosen, [part]: event.currentTarget.value })}>
      <option value="">None (text)</option>
      {subjects.map(subject => <option key={subject} value={subject}>{subject}</option>)}
    </select>
  );
  return <>
    <div class="pair">
      <Field label="Encode values with" hint="Enter the value as JSON">{select('value')}</Field>
      <Field label="Encode keys with" hint="Enter the key as JSON">{select('key')}</Field>
    </div>
    {chosen.value && <Field label="Message type" hint="Protobuf only"><input name="valueMessage" placeholder="The first" autocomplete="off" /></Field>}
  </>;
}
