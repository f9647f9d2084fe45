import { type HistoryPoint, url, useData } from '../api';
import { ChartCard } from '../chart-card';
import { number, perSecond, when } from '../format';

const timesOf = (points: HistoryPoint[]) => points.map(point => point.at);
const periodOf = ([first]: HistoryPoint[]) => first ? ` since ${when(first.at).slice(11)}` : '';

/** The cluster's throughput and consumer lag, for up to an hour. */
export function History({ hasThroughput }: { hasThroughput: boolean }) {
  const points = useData<HistoryPoint[]>(url('history'), 2500).data ?? [];
  // Before the console's first own sample, a point has only the throughput or only the lag. That is not a gap.
  const firstSampleAt = points.find(point => !point.isPeriodic && point.lag !== undefined)?.at ?? Infinity;
  const traffic = points.filter(point => !point.isPeriodic);
  const lags = points.filter(point => point.isPeriodic || point.at >= firstSampleAt);
  return <div class="charts">
    {hasThroughput && <ChartCard times={timesOf(traffic)} format={perSecond}
      lines={[traffic.map(point => point.in), traffic.map(point => point.out)]}
      caption={<>Throughput{periodOf(traffic)}: <span class="first">━ bytes in</span> <span class="second">┅ bytes out</span></>} />}
    <ChartCard times={timesOf(lags)} lines={[lags.map(point => point.lag)]} format={number}
      caption={`Lag of all groups${periodOf(lags)}. Now: ${number(points.at(-1)?.lag)}`} />
  </div>;
}
