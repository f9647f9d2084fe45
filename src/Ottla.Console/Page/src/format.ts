// made when they are first needed: each loads tables of the browser, which takes longer than to draw a page
let whole: Intl.NumberFormat | undefined;
let time: Intl.DateTimeFormat | undefined;

export const number = (value?: number) => value === undefined ? '–' : Number.isInteger(value) && Math.abs(value) < 1000 ? `${value}` : (whole ??= new Intl.NumberFormat('en')).format(value);

export const count = (value: number, one: string, many = `${one}s`) => `${number(value)} ${value === 1 ? one : many}`;

/** How long ago, or for how long, in the largest unit that says enough. */
export function duration(ms: number) {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} days`;
}

export function bytes(value?: number) {
  if (value === undefined) return '–';
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let at = 0;
  while (value >= 1024 && at < units.length - 1) { value /= 1024; at++; }
  return `${value >= 10 || at === 0 ? Math.round(value) : value.toFixed(1)} ${units[at]}`;
}

export const perSecond = (value?: number) => value === undefined ? '–' : `${bytes(value)}/s`;

/** Leaves out the middle of very long names, so that the rest of a sentence stays in view. */
export const shortenNames = (text: string) => text.replace(/(\S{30})\S{14,}(\S{16})/gu, '$1…$2');

/** Years first, in the reader's own time zone. */
export const when = (ms?: number) => ms === undefined || ms < 0 ? '–' : (time ??= new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' })).format(ms);

/** Text of anybody, with what can't be seen, or turns the order of letters, written as JSON does. */
export const printable = (text: string, hasLines = false) => text.replace(/(?![\u200c\u200d\u{10000}-\u{10ffff}])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, letter => {
  if (hasLines && (letter === '\n' || letter === '\t')) return letter;
  const short = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }[letter];
  return short ?? `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
});
