import { useState } from 'preact/hooks';
import { type GroupRow, type Groups, url, useData } from '../api';
import { useRowSelection } from '../bulk/row-selection';
import { SelectionBar } from '../bulk/selection-bar';
import { useDesk } from '../desk';
import { FindingMark, useFindings } from '../findings/findings';
import { isAdvice } from '../findings/verdict';
import { count, duration, number } from '../format';
import { Badge, Shown } from '../parts';
import { groupPath, Link, topicPath } from '../router';
import { Table } from '../table';
import { GroupLag } from './group-lag';
import { ResetDialog } from './reset-dialog';

/** A group with a problem is never shown in green, whatever its state. */
export function State({ of, group }: { of: string; group: string }) {
  const hasProblem = !useFindings()('group', group).every(isAdvice);
  const tone = of === 'Stable' && !hasProblem ? 'good' : ['Stable', 'Empty', 'Dead'].includes(of) ? 'quiet' : 'warn';
  return <><Badge tone={tone}>{of || 'unknown'}</Badge><FindingMark kind="group" name={group} /></>;
}

export function GroupsPage() {
  const groups = useData<Groups>(url('groups'), 3000);
  const [search, setSearch] = useState('');
  const wanted = search.toLowerCase();
  const { readOnly, say } = useDesk();
  const [isResetting, setResetting] = useState(false);
  const isListed = (group: GroupRow) => group.id.toLowerCase().includes(wanted);
  const all = groups.data?.groups ?? [];
  const selection = useRowSelection(all.map(group => group.id));
  const candidates = all.filter(group => selection.has(group.id)).map(group => ({
    name: group.id,
    note: group.members ? count(group.members, 'active member') : group.state,
    isHidden: !isListed(group),
  }));
  return <>
    <h1>Groups</h1>
    <div class="tools"><input type="search" aria-label="Search groups" placeholder="Search groups" value={search} onInput={event => setSearch(event.currentTarget.value)} />
      {!readOnly && <button onClick={() => setResetting(true)}>Set offsets of a new group</button>}</div>
    {isResetting && <ResetDialog onClose={done => { setResetting(false); if (done) { say(done); groups.reload(); } }} />}
    {groups.data?.problem && <p class="notice">{groups.data.problem}</p>}
    <Shown from={groups}>{data => (
      <Table<GroupRow> label="Groups" rows={data.groups.filter(isListed)} keyOf={group => group.id} sortedBy="Waiting" descending selection={readOnly ? undefined : selection}
        empty={search ? `No group matches "${search}".` : 'There are no consumer groups yet. Start a consumer with a group.id to create one.'} columns={[
          { title: 'Group', by: group => group.id, cell: group => <Link to={groupPath(group.id)}>{group.id}</Link> },
          { title: 'Lag', right: true, by: group => group.lag, cell: group => <GroupLag group={group} /> },
          { title: 'Waiting', right: true, wide: true, by: group => group.waitingMs, cell: group => group.waitingMs === undefined ? '–' : duration(group.waitingMs) },
          { title: 'State', by: group => group.state, cell: group => <State of={group.state} group={group.id} /> },
          { title: 'Members', right: true, wide: true, by: group => group.members, cell: group => number(group.members) },
          { title: 'Type', wide: true, by: group => group.type, cell: group => group.type.toLowerCase() || '–' },
          { title: 'Topics', wide: true, cell: group => group.topics.length === 0 ? '–' : <>{group.topics.slice(0, 3).map(topic => <Link key={topic} class="several" to={topicPath(topic)}>{topic}</Link>)}{group.topics.length > 3 && ` and ${group.topics.length - 3} more`}</> },
        ]} />
    )}</Shown>
    <SelectionBar kind="group" selection={selection} candidates={candidates} reload={groups.reload} />
  </>;
}
