import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ChartProps, Lines } from './chart';

/** A chart with a caption. The chart library is half of the script, so it is loaded on first use. */
export function ChartCard({ caption, ...props }: ChartProps & { caption: ComponentChildren }) {
  const [chart, setChart] = useState<{ Lines: typeof Lines }>();
  useEffect(() => void import('./chart').then(setChart), []);
  return <figure class="card chart">
    <figcaption>{caption}</figcaption>
    {chart && <chart.Lines {...props} />}
  </figure>;
}
