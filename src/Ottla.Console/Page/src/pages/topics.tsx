import { useState } from 'preact/hooks';
import { type TopicRow, url, useData } from '../api';
import { useRowSelection } from '../bulk/row-selection';
import { SelectionBar } from '../bulk/selection-bar';
import { useDesk } from '../desk';
import { bytes, count } from '../format';
import { Shown } from '../parts';
import { CreateTopic } from './create-topic';
import { TopicTable } from './topic-table';

export function TopicsPage() {
  const topics = useData<TopicRow[]>(url('topics'));
  const { say, readOnly } = useDesk();
  const [search, setSearch] = useState('');
  const [withInternal, setInternal] = useState(false);
  const [isCreating, setCreating] = useState(false);
  const wanted = search.toLowerCase();
  const isListed = (topic: TopicRow) => (withInternal || !topic.internal) && topic.name.toLowerCase().includes(wanted);
  const deletable = (topics.data ?? []).filter(topic => !topic.internal);
  const selection = useRowSelection(deletable.map(topic => topic.name));
  const candidates = deletable.filter(topic => selection.has(topic.name)).map(topic => ({
    name: topic.name,
    note: count(topic.partitions, 'partition') + (topic.bytes === undefined ? '' : `, ${bytes(topic.bytes)}`),
    isHidden: !isListed(topic),
  }));
  const close = (done?: string) => {
    setCreating(false);
    if (done) say(done);
  };
  return <>
    <h1>Topics</h1>
    <div class="tools">
      <input type="search" aria-label="Search topics" placeholder="Search topics" value={search}
        onInput={event => setSearch(event.currentTarget.value)} />
      <label class="check">
        <input type="checkbox" checked={withInternal} onChange={event => setInternal(event.currentTarget.checked)} />
        Show internal topics
      </label>
      {!readOnly && <button class="primary" onClick={() => setCreating(true)}>Create topic</button>}
    </div>
    <Shown from={topics}>{data => <TopicTable topics={data.filter(isListed)} search={search} selection={readOnly ? undefined : selection} />}</Shown>
    <SelectionBar kind="topic" selection={selection} candidates={candidates} reload={topics.reload} />
    {isCreating && <CreateTopic onClose={close} />}
  </>;
}
