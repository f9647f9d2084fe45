import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { when } from './format';

export interface ChartProps {
  /** Milliseconds since 1970. */
  times: number[];
  /** One or two lines, with a value for each time. An undefined value leaves a gap. */
  lines: (number | undefined)[][];
  format: (value: number) => string;
}

const Height = 160;

/** All points, and at least a minute. */
function timeRange({ data: [times] }: uPlot): [number, number] {
  const last = times.at(-1) ?? Date.now() / 1000;
  return [Math.min(times[0] ?? last, last - 60), last];
}

/** Ticks that cover more than half a day show their date instead of the seconds. */
function timeLabels(seconds: number[]): string[] {
  const showsDate = seconds.at(-1)! - seconds[0]! > 12 * 3600;
  return seconds.map(value => when(value * 1000)).map(time => showsDate ? time.slice(5, 16) : time.slice(11));
}

export function Lines({ times, lines, format }: ChartProps) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const data: uPlot.AlignedData = [times.map(time => time / 1000), ...lines.map(line => line.map(value => value ?? null))];
  useEffect(() => {
    // a canvas does not resolve light-dark(), so the colors are read from an element
    const color = (name: string) => {
      place.current!.style.color = `var(${name})`;
      return getComputedStyle(place.current!).color;
    };
    const width = () => place.current?.clientWidth ?? 600;
    const axis: uPlot.Axis = {
      stroke: color('--soft'), font: '12px system-ui', grid: { stroke: color('--line'), width: 1 }, ticks: { show: false },
    };
    const chart = plot.current = new uPlot({
      width: width(),
      height: Height,
      legend: { show: false },
      cursor: { show: false },
      scales: { x: { range: timeRange }, y: { range: (_, __, most) => [0, Math.max(10, (most ?? 0) * 1.1)] } },
      axes: [
        { ...axis, size: 28, space: 90, values: (_, values) => timeLabels(values) },
        { ...axis, size: 80, values: (_, values) => values.map(value => format(value)) },
      ],
      series: [{}, ...lines.map((_, at): uPlot.Series => ({
        points: { show: (self: uPlot) => self.data[0].length === 1 },
        stroke: color(at === 0 ? '--accent' : '--second'),
        dash: at === 0 ? undefined : [6, 4],
        width: 2,
      }))],
    }, data, place.current!);
    const resize = () => chart.setSize({ width: width(), height: Height });
    addEventListener('resize', resize);
    return () => {
      removeEventListener('resize', resize);
      chart.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData(data), [times, lines]);
  return <div ref={place} class="plot" aria-hidden="true" />;
}
