import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useDesk } from '../desk';
import { count, printable } from '../format';
import { Badge } from '../parts';
import { FindingCard } from './finding-card';
import type { Finding, SubjectKind } from './types';

const ShownAtFirst = 5;

const labels: Record<string, string> = {
  'group-stuck': 'stuck',
  'group-slow': 'falling behind',
  'group-abandoned': 'abandoned',
  'group-overtaken': 'missed records',
  'group-rebalance-loop': 'rebalance loop',
  'group-restart-loop': 'restart loop',
  'transaction-open': 'blocked',
};

/** Returns a function that finds the current findings about a subject, the most severe first. */
export function useFindings(): (kind: SubjectKind, name: string) => Finding[] {
  const { overview, outage } = useDesk();
  const all = outage ? [] : overview.data?.findings ?? [];
  return (kind, name) => all.filter(finding => finding.subjects.some(subject => subject.kind === kind && subject.name === name));
}

function isIncident(finding: Finding): boolean {
  return finding.isFailure || finding.harm === 'loss' || finding.harm === 'stall';
}

/** Incidents are always shown. A long list hides only risks and advice. */
export function FindingList({ findings }: { findings: Finding[] }): JSX.Element {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? findings : findings.filter((finding, index) => index < ShownAtFirst || isIncident(finding));
  return <>
    {shown.map((finding, index) => <FindingCard key={index} finding={finding} />)}
    {shown.length < findings.length && <p>
      <button onClick={() => setShowsAll(true)}>Show all {count(findings.length, 'finding')}</button>
    </p>}
  </>;
}

/** The findings at the top of the page of a topic, a group or a broker. */
export function FindingsOf({ kind, name }: { kind: SubjectKind; name: string }): JSX.Element {
  return <FindingList findings={useFindings()(kind, name)} />;
}

/** Marks a row of a list. Without a finding, it shows its children instead. */
export function FindingMark({ kind, name, children }: { kind: SubjectKind; name: string; children?: JSX.Element }): JSX.Element | null {
  const findings = useFindings()(kind, name);
  const [first] = findings;
  if (!first) return children ?? null;
  if (first.harm === 'advice') return <Badge tone="quiet">advice</Badge>;
  const label = kind === 'group' ? labels[first.rule] : undefined;
  return <Badge tone={first.isFailure ? 'bad' : 'warn'}>{label ?? count(findings.length, 'problem')}</Badge>;
}

export function NotChecked({ lines = [] }: { lines?: string[] }): JSX.Element | null {
  if (lines.length === 0) return null;
  return (
    <details class="lead wrapping">
      <summary>Some checks were skipped</summary>
      <ul>{lines.map(line => <li key={line}>{printable(line)}</li>)}</ul>
    </details>
  );
}
