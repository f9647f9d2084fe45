import type { Finding } from './types';

/** Advice is not a problem: it is not counted as one, and never gets a color. */
export function isAdvice(finding: Finding): boolean {
  return finding.harm === 'advice' && !finding.isFailure;
}
