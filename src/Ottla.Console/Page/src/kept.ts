/** The last answer to each question, for this tab: a page that is opened while the cluster is silent shows that, with its age. */
const prefix = 'answer ';

export function keep(address: string, data: unknown) {
  // the browser bounds what a tab may keep: then all make room for the next
  try { sessionStorage.setItem(prefix + address, JSON.stringify({ data, at: Date.now() })); } catch { forgetAll(); }
}

export const kept = <T,>(address: string) => JSON.parse(sessionStorage.getItem(prefix + address) ?? 'null') as { data: T; at: number } | null;

export function forgetAll() {
  for (const key of Object.keys(sessionStorage)) if (key.startsWith(prefix)) sessionStorage.removeItem(key);
}
