import type { Loaded, QuorumStatus } from './api';
import { Age } from './parts';

/** Shown on every page while the controller quorum is down, because the brokers' metadata is then out of date. */
export function QuorumBanner({ status: { data, at = Date.now() } }: { status: Loaded<QuorumStatus> }) {
  if (!data?.outage) return null;
  return <section class="problem bad" role="alert">
    <strong>{data.outage.summary}</strong>
    <p>{data.outage.details}</p>
    <p>
      Apart from the nodes that are down, leaders and ISRs are from before the quorum was lost.
      {data.ageMs !== undefined && <Age of={at - data.ageMs} />}
    </p>
  </section>;
}
