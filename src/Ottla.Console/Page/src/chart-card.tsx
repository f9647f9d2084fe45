import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ChartProps, Lines } from './chart';

/** A chart with a caption. The chart library is half of the script, so it is loaded on first use. */
export function ChartCard({ caption, ...props }: ChartProps & { caption: ComponentChildren }) {
  const [chart, setChart] = useState<{ Lines: typeof Lines }>();
  useEffect(() => void import('./chart').then(setChart), []);
  // a canvas keeps its colors, so it is drawn again when the color scheme changes
  const [scheme, setScheme] = useState(0);
  useEffect(() => {
    const query = matchMedia('(prefers-color-scheme: dark)');
    const redraw = () => setScheme(count => count + 1);
    query.addEventListener('change', redraw);
    return () => query.removeEventListener('change', redraw);
  }, []);
  return <figure class="card chart">
    <figcaption>{caption}</figcaption>
    {chart && <chart.Lines key={scheme} {...props} />}
  </figure>;
}
