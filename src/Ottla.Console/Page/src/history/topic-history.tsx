import type { JSX } from 'preact';
import { ChartCard } from '../chart-card';
import { bytes, number } from '../format';
import { Changes } from './changes';
import { ThroughputChart } from './throughput-chart';
import { since, timesOf, useTrend } from './trend';

export function TopicHistory({ topic }: { topic: string }): JSX.Element {
  const { points, control } = useTrend({ topic });
  return <>
    {control}
    {points.length > 0 && <div class="charts">
      <ChartCard times={timesOf(points)} lines={[points.map(point => point.bytes)]} format={bytes}
        caption={`Size${since(points)}`} />
      <ThroughputChart points={points} />
      <ChartCard times={timesOf(points)} lines={[points.map(point => point.lag)]} format={number}
        caption={`Lag of its groups${since(points)}`} />
    </div>}
    <Changes subject={{ topic }} />
  </>;
}
