import type { JSX } from 'preact';
import { FormatOptions } from './format-options';
import type { Formats, Part } from './formats';

export function FormatSelect({ part, formats, onChange }: {
  part: Part;
  formats: Formats;
  onChange: (changed: Partial<Formats>) => void;
}): JSX.Element {
  const name = `${part}Format` as const;
  return (
    <span class="format-select">
      <label for={name}>{part === 'key' ? 'Key format' : 'Value format'}</label>
      <select id={name} value={formats[name]} onChange={event => onChange({ [name]: event.currentTarget.value })}>
        <option value="">Automatic</option>
        <FormatOptions part={part} />
      </select>
    </span>
  );
}
