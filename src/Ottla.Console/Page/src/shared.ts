import { lines, sentence } from './api';

/** Something that was told, or why nothing is. */
export interface Said { text?: string; problem?: string }

const hasLocks = 'locks' in navigator;

/**
 * Hears events of the console, through one stream for all pages of this browser: it keeps six connections to a server, and a seventh page would wait for ever.
 * The page that has the lock tells the others. Without locks (plain HTTP from another machine) each has a stream of its own. Pages that nobody sees hear nothing.
 */
export function hear(address: string, onSaid: (said: Said) => void) {
  const channel = new BroadcastChannel(address);
  channel.onmessage = event => { if (!document.hidden) onSaid(event.data as Said); };
  const tell = (said: Said) => { onSaid(said); channel.postMessage(said); };
  const read = async (signal: AbortSignal) => {
    while (!signal.aborted) {
      try {
        for await (const some of lines(address, { signal })) for (const line of some) if (line.startsWith('data: ')) tell({ text: line.slice(6) });
      } catch (fault) { if (!signal.aborted) tell({ problem: sentence(fault) }); }
      if (!signal.aborted) await new Promise(again => setTimeout(again, 1000));
    }
  };
  let ending = new AbortController();
  const follow = () => {
    ending.abort();
    if (document.hidden) return;
    const { signal } = ending = new AbortController();
    if (hasLocks) navigator.locks.request(address, { signal }, () => read(signal)).catch(() => {}); else void read(signal);
  };
  follow();
  document.addEventListener('visibilitychange', follow);
  return () => { document.removeEventListener('visibilitychange', follow); ending.abort(); channel.close(); };
}

const LongMax = 4;

/** Runs something long with a connection of its own, of which a browser has few: refused where others of its pages have taken them. */
export async function alone(run: () => Promise<void>) {
  if (!hasLocks) return run();
  for (let place = 1; place <= LongMax; place++) {
    if (await navigator.locks.request(`long ${place}`, { ifAvailable: true }, async lock => { if (lock) await run(); return lock !== null; })) return;
  }
  throw new Error(`Live tail is already running in ${LongMax} tabs, which is the limit for one browser. Stop one of them and try again.`);
}
