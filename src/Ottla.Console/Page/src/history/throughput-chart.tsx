import type { JSX } from 'preact';
import { ChartCard } from '../chart-card';
import { perSecond } from '../format';
import { since, timesOf, type TrendPoint } from './trend';

export function ThroughputChart({ points }: { points: TrendPoint[] }): JSX.Element {
  return <ChartCard times={timesOf(points)} format={perSecond}
    lines={[points.map(point => point.in), points.map(point => point.out)]}
    caption={<>Throughput{since(points)}: <span class="first">━ bytes in</span> <span class="second">┅ bytes out</span></>} />;
}
