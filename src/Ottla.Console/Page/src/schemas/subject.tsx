import { useState } from 'preact/hooks';
import { change, url, useData } from '../api';
import { useDesk } from '../desk';
import { FindingsOf } from '../findings/findings';
import { Dialog, Field, Figure, Shown } from '../parts';
import { useRights } from '../rights';
import { go, Link, subjectPath } from '../router';
import { DiffView } from './diff-view';
import { RegisterDialog } from './register-dialog';
import { levels, type Schema, type Subject, typeNames } from './types';

export function SubjectPage({ name }: { name: string }) {
  const subject = useData<Subject>(url('subject', { name }));
  return <Shown from={subject}>{data => <Versions name={name} subject={data} reload={subject.reload} />}</Shown>;
}

function Versions({ name, subject, reload }: { name: string; subject: Subject; reload: () => void }) {
  const { say, readOnly } = useDesk();
  const { may } = useRights({ kind: 'subject', subject: name });
  const [chosen, choose] = useState<number>();
  const [other, setOther] = useState(0);
  const [dialog, setDialog] = useState<'register' | 'compatibility' | 'delete'>();
  const version = chosen ?? subject.versions.at(-1)!;
  const schema = useData<Schema>(url('schema', { subject: name, version }), 60_000);
  const close = (done?: string) => {
    setDialog(undefined);
    if (!done) return;
    say(done);
    if (dialog === 'delete') go('/schemas');
    else reload();
    choose(undefined);
  };
  const options = subject.versions.toReversed().map(one => <option key={one} value={one}>{one}</option>);

  return <>
    <div class="heading">
      <h1 title={name}>{name}</h1>
      {!readOnly && <div class="tools">
        {may('AlterConfigs') && <button onClick={() => setDialog('compatibility')}>Change compatibility</button>}
        {may('Delete') && <button class="danger" onClick={() => setDialog('delete')}>Delete</button>}
        {may('Write') && <button class="primary" disabled={!schema.data} onClick={() => setDialog('register')}>New version</button>}
      </div>}
    </div>
    <FindingsOf kind="schema" name={name} />
    <dl class="figures">
      <Figure name="Type" value={schema.data ? typeNames[schema.data.type] ?? schema.data.type : '–'} />
      <Figure name="Schema ID" value={schema.data?.id ?? '–'} />
      <Figure name="Versions" value={subject.versions.length} />
      <Figure name="Compatibility" value={subject.compatibility.toLowerCase().replace('_', ' ')} note={levels[subject.compatibility]} />
    </dl>
    <div class="tools schema-versions">
      <label>Version <select value={version} onChange={event => choose(Number(event.currentTarget.value))}>{options}</select></label>
      {subject.versions.length > 1 && <label>Compare with
        <select value={other} onChange={event => setOther(Number(event.currentTarget.value))}><option value={0}>None</option>{options}</select>
      </label>}
    </div>
    <Shown from={schema}>{data => <>
      {data.references.length > 0 && <ul class="schema-references" aria-label="References">
        {data.references.map(one =>
          <li key={one.name}><code>{one.name}</code> is version {one.version} of <Link to={subjectPath(one.subject)}>{one.subject}</Link></li>)}
      </ul>}
      {other > 0
        ? <DiffView subject={name} from={other} to={data} />
        : <pre class="schema" role="group" aria-label={`Version ${data.version}`} tabIndex={0}>{data.text}</pre>}
    </>}</Shown>
    {dialog === 'register' && <RegisterDialog subject={name} template={schema.data} onClose={close} />}
    {dialog === 'compatibility' && (
      <Dialog title="Change compatibility" action="Save" onClose={close} onSubmit={form => change('subject/compatibility', { subject: name, level: form.get('level') })}>
        <Field label="Level" hint="It applies to versions that are registered from now on">
          <select name="level">
            {Object.entries(levels).map(([level, meaning]) => <option key={level} value={level} selected={level === subject.compatibility}>{level}: {meaning}</option>)}
          </select>
        </Field>
      </Dialog>
    )}
    {dialog === 'delete' && (
      <Dialog danger title={`Delete ${name}?`} action="Delete" onClose={close} onSubmit={() => change('subject/delete', { subject: name })}>
        <p>This is a soft delete: consumers can still read the messages that have these schemas.</p>
      </Dialog>
    )}
  </>;
}
