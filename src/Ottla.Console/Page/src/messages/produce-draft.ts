import type { RecordLine } from '../api';
import type { Part } from '../formats/formats';

/** A format, a subject of the schema registry, or neither for text. */
export interface Encoding { format?: string; subject?: string }

/** The contents of the Produce form. */
export interface ProduceDraft {
  mode: string;
  key: string;
  hasKey: boolean;
  value: string;
  separator: string;
  headers: string;
  partition: string;
  valueMessage: string;
  /** The message of which this is a copy. Its producer may have used another partitioner. */
  original?: { key: string; partition: number | undefined };
  /** Only what the user has chosen. */
  encodings: Partial<Record<Part, Encoding>>;
}

interface NewHeader { key: string; value: string | null }
interface NewRecord { key: string | null; value: string | null; headers: NewHeader[] }

export const emptyDraft: ProduceDraft = {
  mode: 'one',
  key: '',
  hasKey: false,
  value: '',
  separator: '',
  headers: '',
  partition: '',
  valueMessage: '',
  encodings: {},
};

/** A copy is encoded as text, so that it has the same bytes. */
export function copyOf(record: RecordLine): ProduceDraft {
  return {
    ...emptyDraft,
    mode: record.value ? 'one' : 'tombstone',
    key: record.key?.text ?? '',
    hasKey: record.key !== undefined,
    value: record.value?.text ?? '',
    headers: (record.headers ?? []).map(header => formatHeader(header.key, header.value?.text ?? null)).join('\n'),
    encodings: { key: {}, value: {} },
    original: record.key && { key: record.key.text ?? '', partition: record.partition },
  };
}

/** A copy with the same key goes to its original's partition, or a compacted topic would keep both values. */
export function originalPartition({ mode, hasKey, key, original }: ProduceDraft): number | undefined {
  return mode === 'one' && hasKey && key === original?.key ? original.partition : undefined;
}

/** A header that name=value cannot express, such as one with line breaks, is written as a JSON array. */
function formatHeader(key: string, value: string | null) {
  const isPlain = /^[^\s=:[]+$/.test(key) && !/[\r\n]/.test(value ?? '');
  if (!isPlain) return JSON.stringify([key, value]);
  return value === null ? key : `${key}=${value}`;
}

function parseJsonHeader(line: string): NewHeader {
  try {
    const [key, value] = JSON.parse(line) as [string, string | null];
    return { key, value };
  } catch (fault) {
    throw new Error(`Invalid header '${line}'. Write it as ["name","value"].`, { cause: fault });
  }
}

function parseHeader(line: string): NewHeader {
  if (line.startsWith('["')) return parseJsonHeader(line);
  const at = line.indexOf('=');
  // A line such as "trace: 4711" is a mistake, and not a name.
  if (at < 0 && !line.includes(':')) return { key: line.trim(), value: null };
  if (at < 1) throw new Error(`Invalid header '${line}'. Use name=value, or only the name for a null value.`);
  return { key: line.slice(0, at).trim(), value: line.slice(at + 1) };
}

export function recordsOf(draft: ProduceDraft): NewRecord[] {
  const { mode, value, separator } = draft;
  const key = draft.hasKey ? draft.key : null;
  const headers = draft.headers.split('\n').filter(line => line.trim()).map(parseHeader);
  if (mode !== 'lines') return [{ key, value: mode === 'tombstone' ? null : value, headers }];
  return value.split('\n').filter(Boolean).map(line => {
    const at = separator ? line.indexOf(separator) : -1;
    if (at < 0) return { key, value: line, headers };
    return { key: line.slice(0, at), value: line.slice(at + separator.length), headers };
  });
}
