import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { base } from './base';
import type { ClusterEvent, Finding, MemberEvent, OldestRecord } from './findings/types';
import { forgetAll, keep, kept } from './kept';

/** Bytes of records and requests, a second. */
export interface Traffic { in: number; out: number; requests: number }
export interface Broker { traffic?: Traffic; id: number; host: string; port: number; rack?: string; isFenced: boolean; leads: number; replicas: number; outOfSync: number }
export interface Voter { id: number; directory?: string; leads: boolean; votes: boolean; lag: number }
export interface Problem { text: string; advice: string; topic?: string }
export interface Overview {
  clusterId?: string; controller: number; readOnly: boolean; user?: string; brokers: Broker[]; quorum?: Voter[]; quorumProblem?: string;
  topics: number; partitions: number; internalPartitions?: number; offline: number; underReplicated: number; problems: Problem[];
  damageHistory?: string[]; findings?: Finding[]; notChecked?: string[]; isComplete?: boolean; silenced?: number;
  underMinIsr?: number; traffic?: Traffic; growth?: number; trafficProblem?: string;
}
export interface QuorumOutage { summary: string; details: string; downNodes: number[] }
export interface QuorumStatus { outage?: QuorumOutage; ageMs?: number }
export interface TopicDetails {
  name: string; messages?: number; retentionMs?: number; retentionBytes?: number; cleanupPolicy?: string; mirror?: string;
}
export interface TopicRow { name: string; internal: boolean; partitions: number; replicas: number; outOfSync: number; offline: number; bytes?: number; growth?: number }
export interface Move { adding: number[]; removing: number[]; copied?: number }
export interface PlanRow { partition: number; from: number[]; to: number[] }
export interface Partition { index: number; leader: number; replicas: number[]; isr: number[]; elr?: number[]; start?: number; end?: number; bytes?: number; move?: Move }
export interface Topic { name: string; id: string; internal: boolean; partitions: Partition[]; replicationFactor: number; mirror?: string }
/** `bytes` is missing where it is all of a log: nobody tells of its segments. */
export interface Segment { partition: number; first: number; next: number; bytes?: number; newest?: number; due?: number; isDueUnknown?: boolean }
export interface Config { name: string; value?: string; source: string; own: boolean; readOnly: boolean; sensitive: boolean; documentation?: string; readable?: string; example?: string }
export interface GroupRow { id: string; state: string; type: string; lag?: number; topics: string[]; members?: number; waitingMs?: number; uncommittedPartitions?: number }
export interface Groups { groups: GroupRow[]; problem?: string }
export interface Member { id: string; instance?: string; client: string; host: string; partitions: string[] }
export interface Lag { topic: string; partition: number; committed?: number; end?: number; lag?: number; member?: string }
export interface Group { id: string; kind: 'consumer' | 'share' | 'streams'; state: string; assignor: string; coordinator?: number; members: Member[]; partitions: Lag[]; oldest?: OldestRecord; events?: MemberEvent[]; problem?: string; commitsWithoutMembers: boolean }
export interface ResetRow { topic: string; partition: number; from?: number; to: number; note?: string }
export interface Field { text?: string; hex?: string; size: number; storedSize?: number }
export interface RecordLine {
  partition?: number; offset?: number; time?: number; key?: Field; value?: Field; headers?: { key: string; value?: Field }[];
  transaction?: 'aborted' | 'commit' | 'abort'; isUnfit?: boolean;
  isKeyUnfit?: boolean; isDecoded?: boolean; schemaId?: number; sortTime?: number; cursor?: string;
  read?: number; total?: number; passed?: number; problem?: string; isDone?: boolean;
}
export interface Transaction { id: string; state: string; producer: number; epoch: number; coordinator: number; timeoutMs: number; start?: number; partitions: string[]; left: number }
export interface Transactions { open: Transaction[]; left: number; problem?: string }
export interface HangingTransaction { topic: string; partition: number; producer: number; epoch: number; start: number; last: number }
export interface Directory { path: string; problem?: string; totalBytes?: number; usableBytes?: number; cordoned: boolean; replicas: number; bytes: number }
export interface Feature { name: string; level: number; most?: number }
export interface BrokerDetails { directories?: Directory[]; features?: Feature[]; problem?: string }
/** `without` says why this cluster can't have any; `left` how many more there are. */
export interface Listing<T> { rows: T[]; left: number; without?: string }
export interface QuotaPart { type: 'user' | 'client-id' | 'ip'; name?: string }
export interface Quota { entity: QuotaPart[]; limits: Record<string, number> }
export interface User { name: string; mechanisms: string[] }
export interface Acl { type: string; name: string; pattern: string; principal: string; host: string; operation: string; permission: string }
export interface Subscription { name: string; intervalMs?: number; metrics: string; match: string }
export interface LivePartition { topic: string; index: number; leader: number; replicas: number[]; isr: number[]; adding?: number[]; end?: number }
export interface LiveGroup { id: string; state: string; lag?: number }
export interface Live { at: number; controller: number; brokers: number[]; partitions: LivePartition[]; groups: LiveGroup[]; left: number; problem?: string; areGroupsMissing?: boolean; events?: ClusterEvent[] }

export interface LabNode { id: number; state: 'running' | 'slow disk' | 'hung disk' | 'frozen' | 'stopped' | 'killed' | 'ended' }

/** Said to the window when the console wants a login, with its reason. */
export const loggedOut = 'ottla:logged-out';
addEventListener(loggedOut, forgetAll);

/** The answer, or its error as a sentence. */
export async function answer<T>(response: Response): Promise<T> {
  if (response.ok) return response.json() as Promise<T>;
  const text = await response.text();
  let message = text.trim() || `The console responded with status ${response.status}.`;
  try { message = (JSON.parse(text) as { error: string }).error; } catch { /* it was a plain sentence */ }
  if (response.status === 401) dispatchEvent(new CustomEvent(loggedOut, { detail: message }));
  throw new Error(message, { cause: response.status });
}

/** The address of a question, with its parameters encoded. */
export const url = (path: string, parameters: Record<string, string | number | undefined> = {}) => {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) if (value !== undefined && value !== '') query.set(name, String(value));
  return `${base}/api/${path}${query.size ? `?${query}` : ''}`;
};

/** Why something failed, for people: no answer at all is told by the browser in words of its own. */
export const sentence = (fault: unknown) => fault instanceof TypeError ? 'The console is not responding. Check that the node is running.' : (fault as Error).message;

/** The lines of an answer, some at a time, as they come. */
export async function* lines(address: string, init: RequestInit) {
  const response = await fetch(address, init);
  if (!response.ok || !response.body) { await answer(response); return; }
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    const found = (rest + value).split('\n');
    rest = found.pop() ?? '';
    yield found.filter(Boolean);
  }
}

export const get = <T,>(address: string, signal?: AbortSignal) => fetch(address, { signal }).then(response => answer<T>(response));

export const post = <T,>(path: string, body: unknown) =>
  fetch(url(path), { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) }).then(response => answer<T>(response));

/** A change: the answer is a sentence for people. */
export const change = async (path: string, body: unknown) => (await post<{ done: string }>(path, body)).done;

/** Whether a change was refused because it would differ from what the user has seen. */
export const isConflict = (fault: unknown) => (fault as Error).cause === 409;

/** `at` is when `data` came, in ms since 1970. */
export interface Loaded<T> { data?: T; at?: number; error?: string; isDenied?: boolean; reload: () => void }

/** Asks, and again every few seconds while the page can be seen. What is known stays when the cluster does not answer. */
export function useData<T>(address: string, everyMs = 5000, backsOff = true): Loaded<T> {
  const [state, setState] = useState<{ address: string; data?: T; at?: number; error?: string; isDenied?: boolean }>({ address });
  const [reloads, setReloads] = useState(0);
  const timer = useRef(0);
  // not after the first paint, which would be one without data
  useLayoutEffect(() => {
    const ending = new AbortController();
    let tookBefore = 0;
    const ask = async () => {
      const asked = performance.now();
      let pause = everyMs;
      try {
        const data = await get<T>(address, ending.signal);
        // what takes long, as 10,000 topics do, is asked for less often; but one slow answer, as during a failover, must not freeze the page
        const took = performance.now() - asked;
        if (backsOff) pause = Math.max(everyMs, Math.min(20 * Math.min(took, tookBefore), 30_000));
        tookBefore = took;
        setState({ address, data, at: Date.now() });
        keep(address, data);
      } catch (fault) {
        if (ending.signal.aborted) return;
        // Each denied request can be a line in the audit log.
        const isDenied = (fault as Error).cause === 403;
        if (isDenied) pause = 600_000;
        setState(known => ({ ...known.address === address ? known : undefined, address, error: sentence(fault), isDenied }));
      }
      const again = () => { if (document.hidden) timer.current = window.setTimeout(again, 500); else void ask(); };
      if (!ending.signal.aborted) timer.current = window.setTimeout(again, pause);
    };
    void ask();
    const impatience = setTimeout(() => setState(known => {
      const old = known.address === address && (known.at || known.error) ? null : kept<T>(address);
      return old ? { address, ...old, error: 'The cluster has not responded yet.' } : known;
    }), 1500);
    return () => { ending.abort(); clearTimeout(impatience); clearTimeout(timer.current); };
  }, [address, everyMs, reloads]);
  // A right is usually granted in another window.
  useLayoutEffect(() => {
    if (!state.isDenied) return;
    const retry = () => setReloads(count => count + 1);
    addEventListener('focus', retry);
    return () => removeEventListener('focus', retry);
  }, [state.isDenied]);
  return { ...state.address === address ? state : undefined, reload: () => setReloads(count => count + 1) };
}
