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
  const minutes = -new Date(ms).getTimezoneOffset();
  const zone = `${minutes < 0 ? '-' : '+'}${pad(Math.floor(Math.abs(minutes) / 60))}:${pad(Math.abs(minutes) % 60)}`;
  return `${local.replace('T', ' ')} ${minutes === 0 ? 'UTC' : zone}`;
}
