import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useDesk } from '../desk';
import { count, printable } from '../format';
import { Badge } from '../parts';
import { FindingCard } from './finding-card';
import type { Finding, SubjectKind } from './types';
import { isAdvice } from './verdict';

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

/** An open finding must stay open when its numbers change, or when another one appears above it. */
function keyOf(finding: Finding, all: Finding[]): string {
  const identityOf = ({ rule, subjects }: Finding) => `${rule} ${subjects[0]?.name}`;
  const alike = all.filter(other => identityOf(other) === identityOf(finding));
  return `${identityOf(finding)} ${alike.indexOf(finding)}`;
}

/** By default, incidents are always shown, and a long list hides only risks and advice. */
export function FindingList({ findings, shownMax }: { findings: Finding[]; shownMax?: number }): JSX.Element | null {
  const [showsAll, setShowsAll] = useState(false);
  if (findings.length === 0) return null;
  const first = findings.filter((finding, index) => index < ShownAtFirst || isIncident(finding)).slice(0, shownMax);
  // The button takes a line too, so it never hides a single finding.
  const shown = showsAll || findings.length === first.length + 1 ? findings : first;
  return (
    <div class="findings">
      {shown.map(finding => <FindingCard key={keyOf(finding, findings)} finding={finding} />)}
      {shown.length < findings.length &&
        <button onClick={() => setShowsAll(true)}>Show all {count(findings.length, 'finding')}</button>}
    </div>
  );
}

/** The findings at the top of the page of a topic, a group or a broker. A topic needs the room for its messages. */
export function FindingsOf({ kind, name }: { kind: SubjectKind; name: string }): JSX.Element {
  return <FindingList findings={useFindings()(kind, name)} shownMax={kind === 'topic' ? 1 : undefined} />;
}

/** Marks a row of a list. Without a finding, it shows its children instead. */
export function FindingMark({ kind, name, children }: { kind: SubjectKind; name: string; children?: JSX.Element }): JSX.Element | null {
  const findings = useFindings()(kind, name);
  if (findings.length === 0) return children ?? null;
  const problems = findings.filter(finding => !isAdvice(finding));
  const [first] = problems;
  if (!first) return <Badge tone="quiet">advice</Badge>;
  const label = kind === 'group' ? labels[first.rule] : undefined;
  return <Badge tone={first.isFailure ? 'bad' : 'warn'}>{label ?? count(problems.length, 'problem')}</Badge>;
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
