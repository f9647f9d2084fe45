import { useEffect, useRef, useState } from 'preact/hooks';
import { change, type LabNode, type Live, type LiveGroup, sentence, url, useData } from '../api';
import { useDesk } from '../desk';
import { ClusterEvents } from '../findings/event-lists';
import { Fitted } from '../fitted';
import { number, shortenNames } from '../format';
import { Age, Asking, Badge } from '../parts';
import { go, groupPath, Link, topicPath } from '../router';
import { hear } from '../shared';
import { Table } from '../table';
import { State } from './groups';
import { ReplicaCell } from './replica-cell';
import { noTopics } from './topic-table';

/** What `ottla lab` printed behind the address; kept for this tab. */
function labToken() {
  const isSkipLink = location.hash === '#main';
  if (location.hash.length > 1 && !isSkipLink) {
    sessionStorage.setItem('lab', location.hash.slice(1));
    history.replaceState(null, '', location.pathname);
  }
  return sessionStorage.getItem('lab') ?? '';
}

const labStates: Record<LabNode['state'], { tone: 'good' | 'warn' | 'bad'; actions: string[] }> = {
  running: { tone: 'good', actions: ['kill', 'stop', 'freeze', 'slow', 'hang'] },
  'slow disk': { tone: 'warn', actions: ['kill', 'heal'] },
  'hung disk': { tone: 'warn', actions: ['kill', 'heal'] },
  frozen: { tone: 'warn', actions: ['start'] },
  stopped: { tone: 'bad', actions: ['start'] },
  killed: { tone: 'bad', actions: ['start'] },
  ended: { tone: 'bad', actions: ['start'] },
};

function labelOf(action: string) {
  const verb = action[0]!.toUpperCase() + action.slice(1);
  return ['slow', 'hang', 'heal'].includes(action) ? `${verb} disk` : verb;
}

/** The nodes of a lab, with what can be done to them. Other clusters have none. */
function Lab() {
  const nodes = useData<LabNode[]>(url('lab'), 1000);
  const { say } = useDesk();
  useEffect(() => {
    labToken();
    // The next lab has the same port and a new token, so opening its address in this tab does not reload the page.
    addEventListener('hashchange', labToken);
    return () => removeEventListener('hashchange', labToken);
  }, []);
  // The buttons change with a node's state, so a second click would undo or repeat the first.
  const [busy, setBusy] = useState<number[]>([]);
  const act = async (action: string, node: number) => {
    if (busy.includes(node)) return;
    setBusy(known => [...known, node]);
    try { say(await change('lab', { token: labToken(), action, node })); } catch (fault) { say(sentence(fault)); }
    nodes.reload();
    setTimeout(() => setBusy(known => known.filter(id => id !== node)), 1500);
  };
  if (!nodes.data?.length) return null;
  return <ul class="lab" aria-label="Lab nodes">{nodes.data.map(node => (
    <li key={node.id}>
      <strong>Node {node.id}</strong><Badge tone={labStates[node.state].tone}>{node.state}</Badge>
      <div class="buttons">{labStates[node.state].actions.map(action => (
        <button key={action} aria-label={`${action} node ${node.id}`} aria-disabled={busy.includes(node.id)} onClick={() => act(action, node.id)}>{labelOf(action)}</button>
      ))}</div>
    </li>
  ))}<li>
    <Link to="/balance">Balance</Link>
    <div class="buttons"><button aria-disabled={busy.includes(0)} onClick={() => act('add', 0)}>Add node</button></div>
  </li></ul>;
}

/** Brokers as columns, partitions as rows: who leads, who is in sync, where records arrive. */
export function LivePage() {
  const [live, setLive] = useState<Live>();
  const [problem, setProblem] = useState('');
  const before = useRef<Live>(undefined);
  const known = useRef(0);
  const [search, setSearch] = useState(() => new URLSearchParams(location.search).get('topic') ?? '');
  const wanted = search.toLowerCase();
  const [asked, setAsked] = useState(wanted);
  // a new stream for each letter would be too many
  useEffect(() => { const timer = setTimeout(() => setAsked(wanted), 300); return () => clearTimeout(timer); }, [wanted]);
  useEffect(() => hear(url('live', { topic: asked }), said => {
    setProblem(said.problem ?? '');
    if (!said.text) return;
    const next = JSON.parse(said.text) as Live;
    if (!next.problem) known.current = Date.now();
    setLive(last => { before.current = last; return next; });
  }), [asked]);
  const partitions = live?.partitions.filter(partition => partition.topic.toLowerCase().includes(wanted)) ?? [];
  const seen = new Set(live?.partitions.flatMap(partition => partition.replicas));
  const brokers = [...new Set([...seen, ...live?.brokers ?? []])].toSorted((a, b) => a - b);
  const { outage, overview } = useDesk();
  const isOffline = (id: number) => !live?.brokers.includes(id) || !!outage?.downNodes.includes(id);
  const isStale = !!(outage || problem || live?.problem);
  const seconds = live && before.current ? Math.max(0.5, (live.at - before.current.at) / 1000) : 1;
  const ends = new Map(before.current?.partitions.map(partition => [`${partition.topic}-${partition.index}`, partition.end]));
  const rate = (id: string, end?: number) => { const known = ends.get(id); return end === undefined || known === undefined ? 0 : Math.max(0, Math.round((end - known) / seconds)); };
  return <>
    <h1>Live</h1>
    <p class="lead">Each row is a partition and each column a broker. Stop a broker to watch new leaders being elected.</p>
    {(problem || live?.problem) && <p class="notice bad" role="alert">{problem || live?.problem}{known.current > 0 && <Age of={known.current} />}</p>}
    <Lab />
    <ClusterEvents events={live?.events} />
    <div class="tools"><input type="search" aria-label="Search topics" placeholder="Search topics" value={search} onInput={event => {
      setSearch(event.currentTarget.value);
      go(event.currentTarget.value ? `/live?${new URLSearchParams({ topic: event.currentTarget.value })}` : '/live', true);
    }} /></div>
    {!live ? !problem && <Asking /> : live.partitions.length === 0 ? <div class="empty">{noTopics(overview.data?.user)} <Link to="/topics">Create a topic</Link> first.</div>
      : partitions.length === 0 ? <div class="empty">{asked === wanted ? `No topic matches "${search}".` : 'Searching…'}</div> : <>
      <div class="scroll" tabIndex={0} role="region" aria-label="Replicas by broker">
        <table class="live">
          <thead><tr><th>Partition</th>{brokers.map(id => <th key={id} class={isOffline(id) || live.problem ? 'down' : 'up'}>Broker {id}{id === live.controller && !live.problem && <Badge tone="quiet">controller</Badge>}{isOffline(id) && <Badge tone="bad">offline</Badge>}</th>)}<th class="right">Messages/s</th></tr></thead>
          <tbody>{partitions.map(partition => {
            const id = `${partition.topic}-${partition.index}`;
            const perSecond = rate(id, partition.end);
            return <tr key={id}>
              <td><Fitted><Link to={topicPath(partition.topic, 'partitions')}>{shortenNames(id)}</Link></Fitted></td>
              {brokers.map(broker => <ReplicaCell key={broker} partition={partition} broker={broker} isOffline={isOffline(broker)} isSilent={!!live.problem} isStale={isStale} />)}
              <td class={`right ${perSecond > 0 ? 'flows' : ''}`}>{partition.end === undefined ? '–' : number(perSecond)}</td>
            </tr>;
          })}</tbody>
        </table>
      </div>
      <h2>Groups</h2>
      <Table<LiveGroup> label="Groups" rows={live.groups} keyOf={group => group.id} empty={isStale || live.areGroupsMissing ? 'Groups are unknown: waiting for their coordinators to respond.' : 'No consumer group has committed offsets for these partitions.'} columns={[
        { title: 'Group', cell: group => <Link to={groupPath(group.id)}>{group.id}</Link> },
        { title: 'Lag', right: true, cell: group => number(group.lag) },
        { title: 'State', cell: group => <State of={group.state} group={group.id} /> },
      ]} />
      {live.areGroupsMissing && live.groups.length > 0 && <p class="lead">Some groups may be missing: a coordinator has not responded.</p>}
      {live.left > 0 && partitions.length === live.partitions.length && <p class="notice">{number(live.left)} more partitions are not shown. Search for the topics that you want to see.</p>}
    </>}
  </>;
}
