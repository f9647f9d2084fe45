import { bytes } from './format';

export const timeUnits = [['days', 86_400_000], ['hours', 3_600_000], ['minutes', 60_000], ['seconds', 1000]] as const;

/** Configs use -1 or the largest 64-bit integer for "no limit". */
const isUnlimited = (value: number) => value === -1 || value > Number.MAX_SAFE_INTEGER;

/** A configured duration in the largest unit that fits, such as "7 days" or "1.5 hours". */
export function timeLimit(ms: number) {
  if (isUnlimited(ms)) return 'unlimited';
  const unit = timeUnits.find(([, size]) => ms >= size);
  if (!unit) return `${ms} ms`;
  const value = Number((ms / unit[1]).toFixed(1));
  return `${value} ${value === 1 ? unit[0].slice(0, -1) : unit[0]}`;
}

export const sizeLimit = (size: number) => isUnlimited(size) ? 'unlimited' : bytes(size).replace('.0 ', ' ');
