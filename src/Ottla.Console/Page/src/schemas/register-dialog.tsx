import { useState } from 'preact/hooks';
import { change, post, sentence } from '../api';
import { Badge, Dialog, Field } from '../parts';
import { type Check, type Schema, typeNames } from './types';

const parseReferences = (text: string) => text.split('\n').filter(line => line.trim()).map(line => {
  const [, name, subject, version] = /^\s*(\S+)\s+(.+?)\s+(\d+)\s*$/.exec(line) ?? [];
  if (!version) throw new Error(`Invalid reference '${line}'. Use NAME SUBJECT VERSION.`);
  return { name, subject, version: Number(version) };
});

const requestOf = (form: FormData) => ({
  subject: form.get('subject'),
  type: form.get('type'),
  text: form.get('text'),
  references: parseReferences(String(form.get('references'))),
});

/** Registers the first version of a subject, or the next one starting from `template`. */
export function RegisterDialog({ subject, template, onClose }: { subject?: string; template?: Schema; onClose: (done?: string) => void }) {
  const [result, setResult] = useState<Check | string>();
  const check = async (form: HTMLFormElement) => {
    try {
      setResult(await post<Check>('subject/check', requestOf(new FormData(form))));
    } catch (fault) {
      setResult(sentence(fault));
    }
  };
  const problems = typeof result === 'string' ? [result] : result?.reasons ?? [];
  const references = template?.references.map(one => `${one.name} ${one.subject} ${one.version}`).join('\n');
  return (
    <Dialog title={subject ? 'Register a new version' : 'Register a schema'} action="Register" onClose={onClose}
      onSubmit={async form => change('subject/register', requestOf(form))}>
      <div class="pair">
        <Field label="Subject">
          <input name="subject" required defaultValue={subject} readOnly={subject !== undefined} placeholder="orders-value" autocomplete="off" />
        </Field>
        <Field label="Type">
          <select name="type">
            {Object.entries(typeNames).map(([type, name]) => <option key={type} value={type} selected={type === template?.type}>{name}</option>)}
          </select>
        </Field>
      </div>
      <Field label="Schema">
        <textarea name="text" rows={12} required defaultValue={template?.text} spellcheck={false} onInput={() => setResult(undefined)} />
      </Field>
      <Field label="References" hint="One per line: name, subject and version">
        <textarea name="references" rows={1} defaultValue={references} spellcheck={false} />
      </Field>
      <div class="schema-check">
        <button type="button" onClick={event => check(event.currentTarget.form!)}>Check compatibility</button>
        <span role="status"> {typeof result === 'object' &&
          <Badge tone={result.isCompatible ? 'good' : 'bad'}>{result.isCompatible ? 'compatible' : 'incompatible'}</Badge>}</span>
        {problems.map(problem => <p key={problem} class="notice bad" role="alert">{problem}</p>)}
      </div>
    </Dialog>
  );
}
