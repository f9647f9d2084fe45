import { useEffect, useState } from 'preact/hooks';
import type { RecordLine } from '../api';
import { currentPath } from '../base';
import { useDesk } from '../desk';
import { count, number } from '../format';
import { FormatOffers } from '../formats/format-offers';
import { FormatSelect } from '../formats/format-select';
import type { Formats } from '../formats/formats';
import { useRights } from '../rights';
import { ExportDialog } from '../messages/export-dialog';
import { MessageTable } from '../messages/message-table';
import { Pager } from '../messages/pager';
import { ProduceDialog } from '../messages/produce-dialog';
import { copyOf, emptyDraft } from '../messages/produce-draft';
import { deadLetterGroups, RedriveDialog } from '../messages/redrive-dialog';
import { ResendDialog } from '../messages/resend-dialog';
import { SchemaDialog } from '../messages/schema-dialog';
import { loadSchemas } from '../messages/schemas';
import { SearchForm } from '../messages/search-form';
import { useSelection } from '../messages/selection';
import { withTimeZones } from '../messages/time';
import { go, useAddress } from '../router';
import { type Query, type Search, useRecords } from '../search';
import '../messages/messages.css';

function searchFromAddress(): Search {
  const query = new URLSearchParams(location.search);
  const get = (name: string, otherwise = '') => query.get(name) ?? otherwise;
  return {
    from: get('from', 'latest'),
    value: get('value'),
    partition: get('partition'),
    filter: withTimeZones(get('filter')),
    limit: get('limit', '50'),
    committed: get('committed'),
    keyFormat: get('keyFormat'),
    valueFormat: get('valueFormat'),
  };
}

/** The Messages tab of a topic. The search is in the address, so it can be shared. */
export function Records({ topic, partitions }: { topic: string; partitions: number }) {
  // A user who may only read this topic can still resend to another one.
  const { say, readOnly: isConsoleReadOnly } = useDesk();
  const selection = useSelection();
  const readOnly = !useRights({ topic }).mayChange('Write');
  const [draft, setDraft] = useState(searchFromAddress);
  const [query, setQuery] = useState<Query>(() => ({ search: draft, schemas: loadSchemas(topic), cursors: [] }));
  const [dialog, setDialog] = useState<'produce' | 'schema' | 'export' | 'resend' | 'redrive'>();
  const [template, setTemplate] = useState<RecordLine>();
  const [lastProduced, setLastProduced] = useState(emptyDraft);
  const { records, progress, problem, isReading, nextCursor, stop } = useRecords(topic, query);
  const { search, schemas, cursors } = query;
  const formats = { keyFormat: search.keyFormat, valueFormat: search.valueFormat };
  const isLive = search.from === 'end';
  const isTailing = isLive && isReading;

  // Back and the tab's link change the address without a search.
  useEffect(() => {
    const wanted = searchFromAddress();
    if (JSON.stringify(wanted) === JSON.stringify(search)) return;
    setDraft(wanted);
    setQuery({ search: wanted, schemas: loadSchemas(topic), cursors: [] });
  }, [useAddress()]);

  const run = (typed: Search) => {
    const wanted = { ...typed, filter: withTimeZones(typed.filter) };
    go(`${currentPath()}?${new URLSearchParams(Object.entries(wanted).filter(([, value]) => value))}`, true);
    setDraft(wanted);
    setQuery({ search: wanted, schemas: loadSchemas(topic), cursors: [] });
  };
  const changeFormats = (changed: Partial<Formats>) => {
    run({ ...search, ...changed });
    setDraft({ ...draft, ...changed });
    setLastProduced({ ...lastProduced, encodings: {} });
  };
  const produce = (like?: RecordLine) => {
    setTemplate(like);
    setDialog('produce');
  };
  const openExport = () => {
    const typed = draft.from === 'end' ? { ...search, filter: draft.filter } : draft;
    if (JSON.stringify(typed) !== JSON.stringify(search)) run(typed);
    setDialog('export');
  };
  const close = (done?: string) => {
    setDialog(undefined);
    if (done) say(done);
    if (done && dialog === 'resend') selection.stop();
    // A running live tail shows a produced message by itself.
    if (done && (dialog === 'schema' || ((dialog === 'produce' || dialog === 'resend') && !isTailing))) run(search);
  };
  const status = [
    count(records.length, 'message'),
    progress?.read !== undefined && `${number(progress.read)} scanned`,
    progress?.passed && `${number(progress.passed)} skipped (too fast to show)`,
    isTailing && progress && 'waiting for new messages',
  ];
  const groups = isConsoleReadOnly ? [] : deadLetterGroups(records);
  const isFilterProblem = problem.startsWith('Invalid filter');

  return <>
    <SearchForm search={draft} partitions={partitions} onChange={setDraft} onSearch={run}
      problem={isFilterProblem ? { text: problem, filter: search.filter } : undefined} />
    <div class="tools message-actions">
      {!readOnly && <button type="button" class="small" onClick={() => produce()}>Produce</button>}
      <button type="button" class="small" aria-pressed={isTailing}
        onClick={() => isTailing ? stop() : run({ ...draft, from: 'end', value: '' })}>Live tail</button>
      <button type="button" class="small" onClick={() => setDialog('schema')}>
        {schemas.schema || schemas.keySchema ? 'Change schema' : 'Set schema'}
      </button>
      {!isLive && <button type="button" class="small" onClick={openExport}>Export</button>}
      {!isConsoleReadOnly && <button type="button" class="small" aria-pressed={selection.isActive}
        onClick={selection.isActive ? selection.stop : selection.start}>Select</button>}
      {selection.isActive && <>
        <button type="button" class="small" onClick={() => selection.add(records)}>Select all shown</button>
        <button type="button" class="small" disabled={selection.records.length === 0} onClick={() => setDialog('resend')}>
          Resend {count(selection.records.length, 'message')}
        </button>
      </>}
      {groups.length > 0 && <button type="button" class="small" onClick={() => setDialog('redrive')}>Redrive</button>}
      {isReading && <button type="button" class="small" onClick={stop}>Stop</button>}
      <p class="progress" role="status">
        {isReading && progress?.total !== undefined &&
          <progress value={progress.read} max={progress.total || 1} aria-label="Search progress" />}
        {!problem && status.filter(Boolean).join(', ')}
      </p>
      <div class="format-selects">
        <FormatSelect part="key" formats={formats} onChange={changeFormats} />
        <FormatSelect part="value" formats={formats} onChange={changeFormats} />
      </div>
      {!isLive && (nextCursor || cursors.length > 0) &&
        <Pager cursors={cursors} next={nextCursor} onChange={changed => setQuery({ ...query, cursors: changed })} />}
    </div>
    {problem && !isFilterProblem && <p class="notice bad" role="alert">{problem}</p>}
    {progress?.problem && <p class="notice" role="status">{progress.problem}</p>}
    <FormatOffers records={records} formats={formats} onChange={changeFormats} />
    {records.length > 0 &&
      <MessageTable topic={topic} records={records} schemas={schemas} formats={formats} selection={selection.isActive ? selection : undefined}
        onProduce={readOnly ? undefined : produce} />}
    {records.length === 0 && !isReading && !problem &&
      <div class="empty">{search.filter ? 'No messages match the filter.' : 'No messages found.'}</div>}
    {dialog === 'schema' && <SchemaDialog topic={topic} schemas={schemas} onClose={close} />}
    {dialog === 'resend' && <ResendDialog topic={topic} records={selection.records} onClose={close} />}
    {dialog === 'redrive' && <RedriveDialog topic={topic} groups={groups} onClose={close} />}
    {dialog === 'export' && <ExportDialog topic={topic} query={query} onClose={close} />}
    {dialog === 'produce' && <ProduceDialog topic={topic} partitions={partitions} formats={formats}
      initial={template ? copyOf(template) : lastProduced}
      onProduced={next => setLastProduced(template ? { ...next, encodings: {} } : next)} onClose={close} />}
  </>;
}
