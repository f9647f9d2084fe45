import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { url, useData } from '../api';
import { when } from '../format';

export interface TrendPoint { at: number; lag?: number; bytes?: number; in?: number; out?: number }
interface TrendResponse { points: TrendPoint[]; missing: string[] }
export interface Trend { hours: number; points: TrendPoint[]; control: JSX.Element }
export type Subject = { topic: string } | { group: string } | Record<string, never>;

const Periods = [[1, 'Hour'], [24, 'Day'], [7 * 24, 'Week'], [30 * 24, 'Month']] as const;

/** Brokers take one sample a minute. */
const RefreshMs = 60_000;

export const timesOf = (points: TrendPoint[]): number[] => points.map(point => point.at);
export const since = ([first]: TrendPoint[]): string => first ? ` since ${when(first.at)}` : '';

/** Continues the brokers' samples with newer and finer ones. */
export function continuedBy(stored: TrendPoint[], live: TrendPoint[]): TrendPoint[] {
  const firstLiveAt = live[0]?.at ?? Infinity;
  return [...stored.filter(point => point.at < firstLiveAt), ...live];
}

export function Missing({ sentences = [] }: { sentences?: string[] }): JSX.Element | null {
  if (sentences.length === 0) return null;
  return <ul class="missing-history">{sentences.map(sentence => <li key={sentence}>{sentence}</li>)}</ul>;
}

/** Loads the brokers' samples for the period that the user chooses with the returned control. */
export function useTrend(subject: Subject): Trend {
  const [hours, setHours] = useState(1);
  const trend = useData<TrendResponse>(url('trend', { ...subject, hours: `${hours}` }), RefreshMs);
  const control = <div class="periods">
    <div class="buttons" role="group" aria-label="Period of the charts">
      {Periods.map(([length, name]) => (
        <button key={name} class="small" aria-pressed={hours === length} onClick={() => setHours(length)}>{name}</button>
      ))}
    </div>
    <Missing sentences={trend.error ? [`The history cannot be read. ${trend.error}`] : trend.data?.missing} />
  </div>;
  return { hours, points: trend.data?.points ?? [], control };
}
