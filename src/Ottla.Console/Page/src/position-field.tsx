import type { JSX } from 'preact';
import { Field } from './parts';

/** The input for a time or an offset. Any other kind of position needs none. */
export function PositionField({ kind }: { kind: string }): JSX.Element | null {
  if (kind === 'offset') return <Field key={kind} label="Offset"><input name="value" type="number" min="0" required /></Field>;
  if (kind !== 'time') return null;
  return (
    <Field key={kind} label="Time" hint={`In the time zone ${Intl.DateTimeFormat().resolvedOptions().timeZone}`}>
      <input name="value" type="datetime-local" step="1" required />
    </Field>
  );
}

export const PartitionField = (): JSX.Element => (
  <Field label="Partition" hint="Leave it empty for all partitions."><input name="partition" type="number" min="0" /></Field>
);

/** Reads both fields. A time is returned in milliseconds since 1970. */
export function positionOf(form: FormData, kind: string): { value: number | null; partition: number | null } {
  const numberOf = (name: string) => form.get(name) ? Number(form.get(name)) : null;
  const value = kind === 'time' ? new Date(String(form.get('value'))).getTime() : numberOf('value');
  return { value, partition: numberOf('partition') };
}
