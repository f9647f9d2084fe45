import type { RecordLine } from '../api';
import { bytesOf, fieldOf } from '../content';
import type { Part } from './formats';

/** The year 2200. A larger number is unlikely to be the time of a window. */
const TimeMax = 7_258_118_400_000n;

/** A long or a UUID is recognized by its size alone. */
const scalarsBySize: Record<number, string[]> = { 2: ['short'], 4: ['int', 'float'], 8: ['long', 'double'], 16: ['uuid'] };

/** A session also ends with a time, so it is tried first. */
const windows = [
  { name: 'session-window', size: 16, timesAt: [0, 8] },
  { name: 'time-window', size: 8, timesAt: [0] },
  { name: 'window-store', size: 12, timesAt: [0] },
];

function isText(bytes: Uint8Array): boolean {
  const { text } = fieldOf(bytes);
  return text !== undefined && !/(?![\t\r\n])\p{Cc}/u.test(text);
}

function fittingScalars(fields: Uint8Array[]): string[] {
  const size = fields[0]?.length ?? 0;
  return fields.every(bytes => bytes.length === size) ? scalarsBySize[size] ?? [] : [];
}

function fittingWindow(keys: Uint8Array[]): string | undefined {
  for (const { name, size, timesAt } of windows) {
    const hasTimes = (key: Uint8Array) => {
      const suffix = new DataView(key.slice(-size).buffer);
      return key.length > size && timesAt.every(at => suffix.getBigUint64(at) < TimeMax);
    };
    if (!keys.every(hasTimes)) continue;
    const innerKeys = keys.map(key => key.subarray(0, -size));
    if (innerKeys.every(isText)) return name;
    const [inner] = fittingScalars(innerKeys);
    if (inner && inner !== 'short') return `${name}.${inner}`;
  }
  return undefined;
}

/** The formats that fit all binary keys or values of the messages. Readable text needs none. */
export function fittingFormats(records: RecordLine[], part: Part): string[] {
  const messages = records.filter(record => record.transaction !== 'commit' && record.transaction !== 'abort');
  const binary = messages.flatMap(record => record[part] ?? []).map(bytesOf).filter(bytes => !isText(bytes));
  if (binary.length === 0) return [];
  const window = part === 'key' ? fittingWindow(binary) : undefined;
  return window ? [window] : fittingScalars(binary);
}
