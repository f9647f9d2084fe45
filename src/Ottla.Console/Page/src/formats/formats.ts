export type Part = 'key' | 'value';

/** The names that the server knows (FieldFormats.cs). An empty name leaves the choice to the server. */
export type Formats = Record<`${Part}Format`, string>;

export const scalarLabels: Record<string, string> = {
  long: 'Long (64-bit integer)',
  int: 'Integer (32-bit)',
  short: 'Short (16-bit integer)',
  double: 'Double (64-bit float)',
  float: 'Float (32-bit)',
  uuid: 'UUID (16 bytes)',
  'uuid-text': 'UUID (text)',
};

const windows = {
  'time-window': 'Time window',
  'session-window': 'Session window',
  'window-store': 'Window store changelog',
};

const innerKeys = { '': 'text key', '.long': 'long key', '.int': 'integer key', '.uuid': 'UUID key' };

export const windowLabels: Record<string, string> = Object.fromEntries(
  Object.entries(windows).flatMap(([window, windowLabel]) =>
    Object.entries(innerKeys).map(([inner, innerLabel]) => [window + inner, `${windowLabel}, ${innerLabel}`])),
);

export function shortLabel(format: string): string {
  const label = scalarLabels[format] ?? windowLabels[format] ?? format;
  return label.replace(/( \(|,).*/, '');
}

/** What to type for a windowed key; undefined for any other format. */
export function windowExample(format: string): string | undefined {
  if (!(format in windowLabels)) return undefined;
  const end = format.startsWith('session') ? ', "end": "2026-01-31T12:05:00Z"' : '';
  return `{"key": "…", "start": "2026-01-31T12:00:00Z"${end}}`;
}
