import type { JSX } from 'preact';
import { url, useData } from '../api';
import { ChartCard } from '../chart-card';
import { number } from '../format';
import { ThroughputChart } from './throughput-chart';
import { continuedBy, since, timesOf, type TrendPoint, useTrend } from './trend';

/** The cluster's throughput and consumer lag. The last hour ends with the console's own, finer samples. */
export function ClusterCharts({ hasThroughput }: { hasThroughput: boolean }): JSX.Element {
  const trend = useTrend({});
  const live = useData<TrendPoint[]>(url('history'), 2500).data ?? [];
  // Before the console's first own sample, a point has only the throughput. That is not a gap in the lag.
  const firstLagAt = live.find(point => point.lag !== undefined)?.at ?? Infinity;
  const isLive = trend.hours === 1;
  const traffic = isLive ? continuedBy(trend.points, live) : trend.points;
  const lags = isLive ? continuedBy(trend.points, live.filter(point => point.at >= firstLagAt)) : trend.points;
  return <>
    {trend.control}
    <div class="charts">
      {(hasThroughput || trend.points.length > 0) && <ThroughputChart points={traffic} />}
      <ChartCard times={timesOf(lags)} lines={[lags.map(point => point.lag)]} format={number}
        caption={`Lag of all groups${since(lags)}. Now: ${number(live.at(-1)?.lag)}`} />
    </div>
  </>;
}
