import type { JSX } from 'preact';
import type { RecordLine } from '../api';
import { type Formats, type Part, shortLabel } from './formats';
import { fittingFormats } from './guess';

const SampleSize = 50;
const parts: Part[] = ['key', 'value'];

/** Offers the formats that the bytes fit. It never applies one, because a long and a double look alike. */
export function FormatOffers({ records, formats, onChange }: {
  records: RecordLine[];
  formats: Formats;
  onChange: (changed: Partial<Formats>) => void;
}): JSX.Element | null {
  const offers = parts
    .filter(part => !formats[`${part}Format`])
    .flatMap(part => fittingFormats(records.slice(0, SampleSize), part).map(format => ({ part, format })));
  if (offers.length === 0) return null;
  return (
    <p class="format-offers">
      <span class="wide">These messages are binary.</span>
      {offers.map(({ part, format }) => (
        <button key={part + format} type="button" class="small" onClick={() => onChange({ [`${part}Format`]: format })}>
          Show {part}s as {shortLabel(format)}
        </button>
      ))}
    </p>
  );
}
