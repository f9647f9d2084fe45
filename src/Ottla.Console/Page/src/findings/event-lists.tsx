import type { JSX } from 'preact';
import { printable, when } from '../format';
import { Table } from '../table';
import type { ClusterEvent, MemberEvent } from './types';

/** A group's latest joins and departures, as its coordinator has recorded them. */
export function MemberEvents({ events = [] }: { events?: MemberEvent[] }): JSX.Element {
  return <>
    <h2>Joins and departures</h2>
    <Table<MemberEvent> label="Joins and departures" rows={events} keyOf={event => events.indexOf(event)}
      empty="None is known. Ottla's coordinators keep those of the last hour."
      columns={[
        { title: 'Time', cell: event => when(event.at) },
        { title: 'Client', cell: event => `${printable(event.client)} at ${event.host}` },
        { title: 'Event', cell: event => event.action },
        { title: 'Reason', wraps: true, cell: event => printable(event.reason) },
      ]} />
  </>;
}

/** The changes of brokers, leaders and ISRs that the console has seen. */
export function ClusterEvents({ events = [] }: { events?: ClusterEvent[] }): JSX.Element | null {
  if (events.length === 0) return null;
  return (
    <section class="card events wrapping" tabIndex={0} aria-label="Events">
      {events.map(event => (
        <p key={`${event.at} ${event.text}`} class={event.isBad ? 'bad' : undefined}>
          <time>{when(event.at).slice(11)}</time> {event.text}
        </p>
      ))}
    </section>
  );
}
