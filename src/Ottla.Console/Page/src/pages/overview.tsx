import type { Overview } from '../api';
import { useDesk } from '../desk';
import { FindingList, NotChecked } from '../findings/findings';
import { isAdvice } from '../findings/verdict';
import { count, number, perSecond } from '../format';
import { Figure, Shown } from '../parts';
import { useRights } from '../rights';
import { Link } from '../router';
import { BrokerTable } from './brokers';
import { ClusterCharts } from '../history/cluster-charts';
import { Quorum } from './quorum';
import { DamageHistory } from './damage-history';

function headline(data: Overview, isStale: boolean): string {
  const problems = (data.findings ?? []).filter(finding => !isAdvice(finding));
  if (problems.length > 0) return count(problems.length, 'problem');
  if (isStale) return 'Cluster state unknown';
  return data.isComplete ? 'Cluster healthy' : 'No problems found in what could be checked';
}

export function OverviewPage() {
  const { overview, outage } = useDesk();
  const { may } = useRights();
  const hasThroughput = may('Describe') || may('DescribeConfigs');
  return <>{!overview.data && <h1>Overview</h1>}<Shown from={overview}>{data => <>
    <h1>{outage ? 'No controller quorum' : headline(data, Boolean(overview.error))}</h1>
    <dl class="figures overview">
      <Figure name="Brokers" value={`${number(data.brokers.filter(broker => !broker.isFenced).length)} of ${number(data.brokers.length)}`}
        tone={data.brokers.some(broker => broker.isFenced) ? 'warn' : undefined} />
      <Figure name="Topics" value={number(data.topics)} />
      <Figure name="Partitions" value={number(data.partitions + (data.internalPartitions ?? 0))} note={data.internalPartitions ? `${number(data.internalPartitions)} internal` : undefined} />
      <Figure name="Offline partitions" value={number(data.offline)} tone={data.offline > 0 ? 'bad' : undefined} />
      <Figure name="Under-replicated" value={number(data.underReplicated)} tone={data.underReplicated > 0 ? 'warn' : undefined} />
      <Figure name="Under min ISR" value={number(data.underMinIsr)} tone={data.underMinIsr ? 'bad' : undefined} />
      {hasThroughput && <>
        <Figure name={data.traffic || data.growth === undefined ? 'Bytes in' : 'Bytes in, estimated'} value={data.traffic ? perSecond(data.traffic.in) : perSecond(data.growth)} />
        <Figure name="Bytes out" value={perSecond(data.traffic?.out)} />
        <Figure name="Requests" value={data.traffic ? `${number(data.traffic.requests)}/s` : '–'} />
      </>}
    </dl>
    {hasThroughput && data.trafficProblem && <p class="lead">{data.growth !== undefined && 'Bytes in are estimated from the growth of the logs. '}{data.trafficProblem}</p>}
    {data.user && <p class="lead">The console shows only the topics, groups and transactions that you may describe.</p>}
    {!outage && <FindingList findings={data.findings ?? []} />}
    {Boolean(data.silenced) && <p class="lead">ottla.doctor.silence hides {count(data.silenced ?? 0, 'warning')}.</p>}
    <NotChecked lines={data.notChecked} />
    <DamageHistory lines={data.damageHistory} />
    <ClusterCharts hasThroughput={hasThroughput} />
    {data.topics === 0 && <section class="card">
      <h2>Create your first topic</h2>
      <p>A topic is a log that programs write to and read from. <Link to="/topics">Create one here</Link>, or in a terminal:</p>
      <pre>ottla topics --bootstrap-server {data.brokers[0] ? `${data.brokers[0].host}:${data.brokers[0].port}` : 'HOST:PORT'} --create --topic first --partitions 3</pre>
    </section>}
    <h2>Brokers</h2>
    <BrokerTable brokers={data.brokers} controller={data.controller} />
    {may('Describe') && <Quorum />}
  </>}</Shown></>;
}
