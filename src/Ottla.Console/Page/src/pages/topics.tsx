import { useState } from 'preact/hooks';
import { type TopicRow, url, useData } from '../api';
import { useDesk } from '../desk';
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
    <Shown from={topics}>{data => <TopicTable topics={data.filter(isListed)} search={search} />}</Shown>
    {isCreating && <CreateTopic onClose={close} />}
  </>;
}
