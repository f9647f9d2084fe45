import { useState } from 'preact/hooks';
import { type Config, url, useData } from '../api';
import { useDesk } from '../desk';
import { Badge, Shown } from '../parts';
import { useRights } from '../rights';
import { ConfigDialog } from './config-dialog';
import { compareConfigs, isCommon } from './config-order';

/** Apache Kafka describes its configs in HTML, of which only the words are shown. */
const plain = (text = '') => !/<\/?[a-z]+[^>]*>/i.test(text) ? text
  : (new DOMParser().parseFromString(text.replace(/<li\b[^>]*>/gi, '\n• ').replace(/<(p|br)\b[^>]*>/gi, '\n'), 'text/html').body.textContent ?? '').trim();

/** The configs of a topic, a broker or a group: those set there first, each with what it means, changed in place. */
export function Configs({ kind, of, hidden }: { kind: 'topic' | 'broker' | 'group'; of: string; hidden?: RegExp }) {
  const configs = useData<Config[]>(url('configs', { kind, of }), 15_000);
  const { say } = useDesk();
  const readOnly = !useRights(kind === 'broker' ? {} : { [kind]: of }).mayChange('AlterConfigs');
  const [search, setSearch] = useState('');
  const [edited, setEdited] = useState<Config>();
  const close = (done?: string) => { setEdited(undefined); if (done) { say(done); configs.reload(); } };
  const wanted = search.toLowerCase();
  const [showsAll, setShowsAll] = useState(kind !== 'broker');
  const isShown = (config: Config) => showsAll || search !== '' || config.own || isCommon(config);
  return <>
    <div class="tools"><input type="search" aria-label="Search configs" placeholder="Search configs" value={search} onInput={event => setSearch(event.currentTarget.value)} /></div>
    <Shown from={configs}>{data => (
      <ul class="configs">{data.filter(config => isShown(config) && !hidden?.test(config.name) && `${config.name} ${config.documentation}`.toLowerCase().includes(wanted)).toSorted(compareConfigs).map(config => (
        <li key={config.name}>
          <div>
            <code class="name">{config.name}</code>
            {config.own ? <Badge tone="good">overridden</Badge> : config.source !== 'default' && <Badge tone="quiet">{config.source}</Badge>}
            {config.documentation && <p>{plain(config.documentation)}</p>}
          </div>
          <code class="value">{config.sensitive ? 'hidden' : config.readable || config.value || '–'}<small>{config.readable && config.value}</small></code>
          {!readOnly && !config.readOnly && <button aria-label={`Edit ${config.name}`} onClick={() => setEdited(config)}>Edit</button>}
        </li>
      ))}</ul>
    )}</Shown>
    {configs.data?.some(config => !isShown(config)) && <p><button onClick={() => setShowsAll(true)}>Show all {configs.data.length} configs</button></p>}
    {edited && <ConfigDialog kind={kind} of={of} config={edited} onClose={close}>
      {edited.documentation && <p class="about">{plain(edited.documentation)}</p>}
    </ConfigDialog>}
  </>;
}
