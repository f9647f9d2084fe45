import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { lines, type RecordLine, sentence, url } from './api';
import type { Formats } from './formats/formats';
import type { Schemas } from './messages/schemas';
import { alone } from './shared';

export interface Search extends Formats {
  from: string;
  value: string;
  partition: string;
  filter: string;
  limit: string;
  committed: string;
}

/** One read. `cursors` has the start of each page after the first, up to the one that is shown. */
export interface Query {
  search: Search;
  schemas: Schemas;
  cursors: string[];
}

const LiveRows = 200;

export const idOf = (record: RecordLine) => `${record.partition}-${record.offset}`;

/** The server's order (SortKey.cs). */
const compare = (a: RecordLine, b: RecordLine) =>
  (a.sortTime ?? a.time!) - (b.sortTime ?? b.time!) || a.offset! - b.offset! || a.partition! - b.partition!;

/** Removes duplicates, which a resumed live tail reads. */
function merge(known: RecordLine[], found: RecordLine[], most: number, sign: number) {
  const all = new Map([...known, ...found].map(record => [idOf(record), record]));
  return [...all.values()].toSorted((a, b) => sign * compare(a, b)).slice(0, most);
}

/** Moves the cursor of a page past the messages on it. */
function advance(cursor: string, page: RecordLine[], isBackward: boolean) {
  const offsets = new Map(cursor.split(',').map(entry => entry.split(':').map(Number) as [number, number]));
  for (const record of page) offsets.set(record.partition!, record.offset! + (isBackward ? 0 : 1));
  return [...offsets].map(entry => entry.join(':')).join(',');
}

/** Streams one page of a search. A live tail keeps the newest messages and pauses while the browser tab is hidden. */
export function useRecords(topic: string, query: Query) {
  const { search, schemas, cursors } = query;
  const isLive = search.from === 'end';
  const isBackward = isLive || search.from === 'latest';
  const pageSize = Math.min(Math.max(Number(search.limit) || 100, isLive ? LiveRows : 1), 5000);
  const [records, setRecords] = useState<RecordLine[]>([]);
  const [progress, setProgress] = useState<RecordLine>();
  const [problem, setProblem] = useState('');
  const [isReading, setReading] = useState(true);
  const stop = useRef(() => {});

  // A layout effect, so that the previous page is never painted with the new page number.
  useLayoutEffect(() => {
    // One more than a page shows whether there is a next page.
    const limit = pageSize + 1;
    let abort = new AbortController();
    let newest = 0;
    let isWanted = true;
    const read = async (signal: AbortSignal) => {
      const value = isLive ? newest || undefined : search.value;
      const address = url('records/search', { topic, ...search, limit, value });
      const body = new URLSearchParams({ ...schemas, cursor: cursors.at(-1) ?? '' });
      for await (const chunk of lines(address, { method: 'POST', body, signal })) {
        const parsed = chunk.map(line => JSON.parse(line) as RecordLine);
        const found = parsed.filter(line => line.offset !== undefined);
        newest = found.reduce((most, record) => Math.max(most, record.time ?? 0), newest);
        if (found.length > 0) setRecords(known => merge(known, found, limit, isBackward ? -1 : 1));
        const last = parsed.findLast(line => line.offset === undefined);
        if (last) setProgress(known => ({ ...known, ...last, problem: last.problem }));
      }
    };
    const start = async () => {
      abort = new AbortController();
      const { signal } = abort;
      try {
        await (isLive ? alone(() => read(signal)) : read(signal));
      } catch (fault) {
        if (!signal.aborted) setProblem(sentence(fault));
      }
      if (!signal.aborted) stop.current();
    };
    const onVisibilityChange = () => {
      if (!isLive || !isWanted) return;
      abort.abort();
      newest ||= Date.now();
      if (!document.hidden) void start();
    };
    stop.current = () => {
      isWanted = false;
      abort.abort();
      setReading(false);
    };
    setRecords([]);
    setProgress(undefined);
    setProblem('');
    setReading(true);
    void start();
    document.addEventListener('visibilitychange', onVisibilityChange);
    return () => {
      document.removeEventListener('visibilitychange', onVisibilityChange);
      isWanted = false;
      abort.abort();
    };
  }, [topic, query]);

  const page = records.slice(0, pageSize);
  const nextCursor = progress?.cursor && records.length > pageSize ? advance(progress.cursor, page, isBackward) : undefined;
  return { records: page, progress, problem, isReading, nextCursor, stop: () => stop.current() };
}
