import { change } from '../api';
import { useDesk } from '../desk';
import { Dialog, Field } from '../parts';
import { go, topicPath } from '../router';
import { timeUnits } from '../units';

/** The topic's configs from the form. Throws for a line that cannot be used, instead of dropping it. */
function configsOf(form: FormData) {
  const configs = new Map<string, string>();
  const unit = String(form.get('unit'));
  if (unit === 'unlimited') configs.set('retention.ms', unit);
  else if (form.get('retention')) configs.set('retention.ms', `${form.get('retention')} ${unit}`);
  if (form.get('cleanup')) configs.set('cleanup.policy', String(form.get('cleanup')));
  for (const [at, line] of String(form.get('configs')).split('\n').map(text => text.trim()).entries()) {
    if (line === '' || line.startsWith('#')) continue;
    const equals = line.indexOf('=');
    if (equals < 1) throw new Error(`Other configs, line ${at + 1}: expected name=value, but found "${line}".`);
    const name = line.slice(0, equals).trim();
    if (configs.has(name)) throw new Error(`Other configs, line ${at + 1}: ${name} is already set.`);
    configs.set(name, line.slice(equals + 1).trim());
  }
  return Object.fromEntries(configs);
}

async function create(form: FormData) {
  const name = String(form.get('name')).trim();
  const partitions = Number(form.get('partitions') || -1);
  const replicas = Number(form.get('replicas') || -1);
  const done = await change('topics', { name, partitions, replicas, configs: configsOf(form) });
  go(topicPath(name));
  return done;
}

export function CreateTopic({ onClose }: { onClose: (done?: string) => void }) {
  const { overview } = useDesk();
  return <Dialog title="Create topic" action="Create" onClose={onClose} onSubmit={create}>
    <Field label="Name" hint="Letters, digits, . _ and -">
      <input name="name" required autofocus autocomplete="off" spellcheck={false} />
    </Field>
    <div class="pair">
      <Field label="Partitions"><input name="partitions" type="number" min="1" placeholder="default" /></Field>
      <Field label="Replication factor" hint={overview.data?.brokers.length === 1 ? 'For three brokers, run ottla lab 3.' : undefined}>
        <input name="replicas" type="number" min="1" max={overview.data?.brokers.length} placeholder="default" />
      </Field>
    </div>
    <div class="pair">
      <Field label="Retention"><input name="retention" type="number" min="0" step="any" placeholder="default" /></Field>
      <Field label="Unit">
        <select name="unit">
          {timeUnits.map(([name]) => <option key={name}>{name}</option>)}
          <option>unlimited</option>
        </select>
      </Field>
    </div>
    <Field label="Cleanup policy">
      <select name="cleanup">
        <option value="">default</option>
        <option value="delete">delete: remove old messages</option>
        <option value="compact">compact: keep the latest message per key</option>
        <option value="compact,delete">compact and delete</option>
      </select>
    </Field>
    <Field label="Other configs" hint="One per line, such as max.message.bytes=2 MiB">
      <textarea name="configs" rows={2} spellcheck={false} />
    </Field>
  </Dialog>;
}
