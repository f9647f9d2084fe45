import { useState } from 'preact/hooks';
import type { Search } from '../search';
import { FilterError, type FilterProblem } from './filter-error';
import { FilterHelp } from './filter-help';
import { localTime } from './time';

const pageSizes = ['20', '50', '100', '500', '2000'];

const needsValue = (search: Search) => search.from === 'offset' || search.from === 'time';

export function SearchForm({ search, partitions, problem, onChange, onSearch }: {
  search: Search;
  partitions: number;
  problem?: FilterProblem;
  onChange: (search: Search) => void;
  onSearch: (search: Search) => void;
}) {
  const [hasHelp, setHelp] = useState(false);
  // A phone shows the selections only on request, unless the address has set one.
  const hasSelection = Boolean(search.partition || search.committed || search.keyFormat || search.valueFormat);
  const [hasOptions, setOptions] = useState(search.from !== 'latest' || hasSelection);
  const edit = (part: Partial<Search>) => onChange({ ...search, ...part });
  // A selection applies at once, unless the search still needs an offset or a time.
  const select = (part: Partial<Search>) => {
    const changed = { ...search, ...part };
    if (needsValue(changed) && !changed.value) onChange(changed);
    else onSearch(changed);
  };
  const onSubmit = (event: Event) => {
    event.preventDefault();
    onSearch(search);
  };
  return <>
    <form class={`tools message-search${hasOptions ? '' : ' folded'}`} onSubmit={onSubmit}>
      <select aria-label="Start from" value={search.from} onChange={event => select({ from: event.currentTarget.value, value: '' })}>
        <option value="latest">Newest first</option>
        <option value="earliest">Oldest first</option>
        <option value="offset">From offset</option>
        <option value="time">From timestamp</option>
        <option value="end">Live tail</option>
      </select>
      {search.from === 'offset' &&
        <input aria-label="Offset" type="number" min="0" placeholder="Offset" value={search.value} required
          onInput={event => edit({ value: event.currentTarget.value })} />}
      {search.from === 'time' &&
        <input aria-label="Timestamp" type="datetime-local" step="any" required
          defaultValue={search.value && localTime(Number(search.value))}
          onInput={event => edit({ value: String(new Date(event.currentTarget.value).getTime() || '') })} />}
      <select aria-label="Partition" value={search.partition} onChange={event => select({ partition: event.currentTarget.value })}>
        <option value="">All partitions</option>
        {Array.from({ length: partitions }, (_, at) => <option key={at} value={at}>Partition {at}</option>)}
      </select>
      <select aria-label="Isolation level" value={search.committed} onChange={event => select({ committed: event.currentTarget.value })}>
        <option value="">Read uncommitted</option>
        <option value="1">Read committed</option>
        <option value="marked">Show aborted</option>
      </select>
      <select aria-label="Page size" value={search.limit} onChange={event => select({ limit: event.currentTarget.value })}>
        {[...new Set([...pageSizes, search.limit])].map(size => <option key={size} value={size}>{size} per page</option>)}
      </select>
      <div class="filter">
        <input type="search" aria-label="Filter" placeholder="Filter: text, or value.city = 'Paris'" value={search.filter}
          spellcheck={false} autocapitalize="off" aria-invalid={problem !== undefined} aria-describedby={problem && 'filter-error'}
          onInput={event => edit({ filter: event.currentTarget.value })} />
        <button type="button" class="options" aria-expanded={hasOptions} onClick={() => setOptions(!hasOptions)}>Options</button>
        <button type="button" aria-expanded={hasHelp} aria-controls="filter-help" onClick={() => setHelp(!hasHelp)}>Help</button>
        <button type="submit" class="primary">Search</button>
      </div>
    </form>
    {problem && <FilterError id="filter-error" problem={problem} />}
    {hasHelp && <FilterHelp id="filter-help" />}
  </>;
}
