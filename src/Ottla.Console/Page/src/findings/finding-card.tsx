import type { JSX } from 'preact';
import { connectorPath } from '../connectors/path';
import { printable } from '../format';
import { Badge } from '../parts';
import { groupPath, Link, topicPath } from '../router';
import type { Finding, Subject } from './types';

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

export function FindingCard({ finding }: { finding: Finding }): JSX.Element {
  if (finding.harm === 'advice') {
    return (
      <details class="finding advice wrapping">
        <summary><Badge tone="quiet">advice</Badge> {printable(`${finding.summary} ${finding.cause ?? ''}`)}</summary>
        <Explanation finding={{ ...finding, cause: undefined }} />
      </details>
    );
  }
  return (
    <section class={finding.isFailure ? 'problem finding bad' : 'problem finding'}>
      <Badge tone={finding.isFailure ? 'bad' : 'warn'}>{finding.isFailure ? 'failure' : 'warning'}</Badge>
      <strong>{printable(finding.summary)}</strong>
      <Explanation finding={finding} />
    </section>
  );
}
