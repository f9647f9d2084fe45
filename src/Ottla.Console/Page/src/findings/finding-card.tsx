import type { JSX } from 'preact';
import { connectorPath } from '../connectors/path';
import { printable, shortenNames } from '../format';
import { Badge, type Tone } from '../parts';
import { groupPath, Link, subjectPath, topicPath } from '../router';
import type { Finding, Subject } from './types';
import { isAdvice } from './verdict';

const LinksMax = 6;

export function messagePath(topic: string, partition: number, offset: number): string {
  return `${topicPath(topic, 'records')}?from=offset&value=${offset}&partition=${partition}`;
}

function linkOf({ kind, name, partition, offset }: Subject): { to: string; text: string } {
  if (partition !== undefined && offset !== undefined) {
    return { to: messagePath(name, partition, offset), text: `Message at offset ${offset}` };
  }
  switch (kind) {
    case 'broker': return { to: `/broker/${name}`, text: `Broker ${name}` };
    case 'topic': return { to: topicPath(name, 'partitions'), text: `Topic ${name}` };
    case 'group': return { to: groupPath(name), text: `Group ${name}` };
    case 'connector': return { to: connectorPath(name), text: `Connector ${name}` };
    case 'client': return { to: `/clients?${new URLSearchParams({ search: name })}`, text: `Client ${name}` };
    case 'transaction': return { to: '/transactions', text: `Transaction ${name}` };
    case 'listener': return { to: '/clients', text: 'Errors of all clients' };
    case 'schema': return { to: subjectPath(name), text: `Subject ${name}` };
    case 'mirror': return { to: '/mirrors', text: `Mirror ${name}` };
  }
}

function Part({ name, text }: { name: string; text?: string }): JSX.Element | null {
  return text ? <p><span class="part">{name}</span> {printable(text)}</p> : null;
}

function Explanation({ finding }: { finding: Finding }): JSX.Element {
  const linked = finding.subjects.filter((subject, index) => index < LinksMax || subject.offset !== undefined);
  return <>
    <Part name="Effect" text={finding.effect} />
    <Part name="Cause" text={finding.cause} />
    {finding.details.map(line => <p key={line}>{printable(line)}</p>)}
    <Part name="Remedy" text={finding.remedy} />
    {finding.command && <pre>{printable(finding.command, true)}</pre>}
    <p>{linked.map(linkOf).map(link => <Link key={link.text} class="several" to={link.to}>{printable(link.text)}</Link>)}</p>
  </>;
}

function styleOf(finding: Finding): { verdict: string; tone: Tone; classes: string } {
  if (finding.isFailure) return { verdict: 'failure', tone: 'bad', classes: 'problem bad' };
  if (isAdvice(finding)) return { verdict: 'advice', tone: 'quiet', classes: 'advice' };
  return { verdict: 'warning', tone: 'warn', classes: 'problem' };
}

/** One line, which opens to the explanation. */
export function FindingCard({ finding }: { finding: Finding }): JSX.Element {
  const { verdict, tone, classes } = styleOf(finding);
  return (
    <details class={`finding ${classes}`}>
      <summary title={printable(finding.summary)}>
        <Badge tone={tone}>{verdict}</Badge> {printable(shortenNames(finding.summary))}
      </summary>
      <div><Explanation finding={finding} /></div>
    </details>
  );
}
