import type { JSX } from 'preact';
import { type Part, scalarLabels, windowLabels } from './formats';

function optionsOf(labels: Record<string, string>): JSX.Element[] {
  return Object.entries(labels).map(([name, label]) => <option key={name} value={name}>{label}</option>);
}

/** The options of a select element that chooses a format. */
export function FormatOptions({ part }: { part: Part }): JSX.Element {
  return <>
    {optionsOf(scalarLabels)}
    {part === 'key' && <optgroup label="Windowed keys of Kafka Streams">{optionsOf(windowLabels)}</optgroup>}
  </>;
}
