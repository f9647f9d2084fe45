const pad = (value: number) => String(value).padStart(2, '0');

/** The browser's local time as ISO 8601 without a zone. Empty for a missing or impossible timestamp. */
export function localTime(ms: number) {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return ms < 0 || Number.isNaN(local.getTime()) ? '' : local.toISOString().slice(0, -1);
}

/** For example `2026-01-31 13:00:00.250 +01:00`. */
export function timestamp(ms: number) {
  const local = localTime(ms);
  if (!local) return ms < 0 ? 'none' : String(ms);
  const zone = zoneAt(ms);
  return `${local.replace('T', ' ')} ${zone === '+00:00' ? 'UTC' : zone}`;
}

/** The browser's offset from UTC at a time, such as `+01:00`. */
function zoneAt(ms: number) {
  const minutes = -new Date(ms).getTimezoneOffset();
  return `${minutes < 0 ? '-' : '+'}${pad(Math.floor(Math.abs(minutes) / 60))}:${pad(Math.abs(minutes) % 60)}`;
}

const quotedText = /'[^']*'|"(?:[^"\\]|\\.)*"/;
const timeComparison = /(?<=^|[\s(!&|])(time(?:stamp)?\s*[<>=!]+\s*)/;
const timeWithoutZone = /(?<quote>['"]?)(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?\k<quote>(?=\)|\s*(?:$|and\b|or\b|&&|\|\|))/;
const timeOrText = new RegExp(`${timeComparison.source}${timeWithoutZone.source}|${quotedText.source}`, 'gi');

/** Adds the browser's zone to the timestamps in a filter that have none, because the list shows local times. */
export function withTimeZones(filter: string) {
  return filter.replace(timeOrText, (typed, comparison: string, quote: string, date?: string, time: string = '00:00') => {
    const ms = date ? new Date(`${date}T${time}`).getTime() : NaN;
    if (Number.isNaN(ms) || zoneAt(ms) === '+00:00') return typed;
    return `${comparison}${quote}${date}T${time}${zoneAt(ms)}${quote}`;
  });
}
