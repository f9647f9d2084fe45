import type { JSX } from 'preact';
import { FormatOptions } from '../formats/format-options';
import type { Part } from '../formats/formats';
import { Field } from '../parts';
import type { Encoding } from './produce-draft';

/** Distinguishes a subject from a format of the same name. */
const SubjectPrefix = 'subject:';

const Unknown = 'unknown';

function encodingOf(option: string): Encoding {
  return option.startsWith(SubjectPrefix) ? { subject: option.slice(SubjectPrefix.length) } : { format: option };
}

export function EncodingField({ part, encoding, subjects, onChange }: {
  part: Part;
  encoding?: Encoding;
  subjects: string[];
  onChange: (encoding: Encoding) => void;
}): JSX.Element {
  const { format = '', subject } = encoding ?? { format: Unknown };
  const offered = subject && !subjects.includes(subject) ? [subject, ...subjects] : subjects;
  return (
    <Field label={`Encode ${part}s with`} hint={subject && `Enter the ${part} as JSON`}>
      <select value={subject ? SubjectPrefix + subject : format}
        onChange={event => onChange(encodingOf(event.currentTarget.value))}>
        {!encoding && <option value={Unknown} disabled>Waiting for the schema registry</option>}
        <option value="">Text (UTF-8)</option>
        <FormatOptions part={part} />
        {offered.length > 0 && <optgroup label="Schemas">
          {offered.map(name => <option key={name} value={SubjectPrefix + name}>{name}</option>)}
        </optgroup>}
      </select>
    </Field>
  );
}
