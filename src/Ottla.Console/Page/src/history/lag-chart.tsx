import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ChartCard } from '../chart-card';
import { number } from '../format';
import { continuedBy, since, timesOf, type TrendPoint, useTrend } from './trend';

const HourMs = 3_600_000;

/** A group's lag. The last hour ends with what this page has seen, which is all there is on Apache Kafka. */
export function LagChart({ group, lag, at }: { group: string; lag?: number; at?: number }): JSX.Element {
  const trend = useTrend({ group });
  const [seen, setSeen] = useState<TrendPoint[]>([]);
  useEffect(() => {
    if (at !== undefined) setSeen(earlier => [...earlier.filter(point => point.at > at - HourMs && point.at < at), { at, lag }]);
  }, [at]);
  const points = trend.hours === 1 ? continuedBy(trend.points, seen) : trend.points;
  return <>
    {trend.control}
    {points.some(point => point.lag !== undefined) && (
      <ChartCard caption={`Lag${since(points)}`} times={timesOf(points)} lines={[points.map(point => point.lag)]} format={number} />
    )}
  </>;
}
