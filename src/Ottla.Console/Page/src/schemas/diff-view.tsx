import { useMemo } from 'preact/hooks';
import { url, useData } from '../api';
import { Shown } from '../parts';
import { diff } from './diff';
import type { Schema } from './types';

/** What changed from another version of the subject to this one. */
export function DiffView({ subject, from, to }: { subject: string; from: number; to: Schema }) {
  const old = useData<Schema>(url('schema', { subject, version: from }), 60_000);
  const lines = useMemo(() => old.data ? diff(old.data.text, to.text) : [], [old.data?.text, to.text]);
  return <Shown from={old}>{() => (
    <pre class="schema" role="group" aria-label={`Changes from version ${from} to version ${to.version}`} tabIndex={0}>
      {lines.map((line, at) => line.kind === 'added' ? <ins key={at}>+ {line.text}</ins>
        : line.kind === 'removed' ? <del key={at}>- {line.text}</del>
        : <span key={at}>{'  '}{line.text}</span>)}
    </pre>
  )}</Shown>;
}
