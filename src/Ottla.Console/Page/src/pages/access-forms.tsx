import { useState } from 'preact/hooks';
import type { QuotaPart } from '../api';
import { Field } from '../parts';

const text = (form: FormData, name: string) => String(form.get(name) ?? '').trim();

const kinds = [['user', 'User'], ['client-id', 'Client ID'], ['user client-id', 'User and client ID'], ['ip', 'IP address']] as const;
const ofClients = [
  ['producer_byte_rate', 'Produce rate (bytes/s)'], ['consumer_byte_rate', 'Fetch rate (bytes/s)'], ['request_percentage', 'Request time (% of a thread)'],
  ['controller_mutation_rate', 'Partition mutations per second'],
] as const;
const ofAddresses = [['connection_creation_rate', 'New connections per second']] as const;

export function QuotaForm() {
  const [kind, setKind] = useState<string>('user');
  return <>
    <Field label="Entity type"><select name="kind" value={kind} onChange={event => setKind(event.currentTarget.value)}>{kinds.map(([value, title]) => <option key={value} value={value}>{title}</option>)}</select></Field>
    {kind.split(' ').map(type => <Field key={type} label={type === 'user' ? 'User' : type === 'ip' ? 'IP address' : 'Client ID'} hint="Leave empty to set the default"><input name={type} autocomplete="off" spellcheck={false} /></Field>)}
    {(kind === 'ip' ? ofAddresses : ofClients).map(([name, title]) => <Field key={name} label={title}><input name={name} type="number" min="0" step="any" placeholder="no change" /></Field>)}
  </>;
}

export function quotaOf(form: FormData) {
  const entity = text(form, 'kind').split(' ').map(type => ({ type, name: text(form, type) || undefined }) as QuotaPart);
  const limits = Object.fromEntries([...ofClients, ...ofAddresses].map(([name]) => [name, text(form, name)]).filter(([, value]) => value).map(([name, value]) => [name, Number(value)]));
  if (Object.keys(limits).length === 0) throw new Error('Enter at least one quota.');
  return { entity, limits };
}

export const UserForm = () => <>
  <Field label="User"><input name="name" required autofocus autocomplete="off" spellcheck={false} /></Field>
  <Field label="Password" hint="Replaces the user's SCRAM passwords. It cannot end a PLAIN password, such as that of admin in a lab: remove that one from the brokers' properties files."><input name="password" type="password" required autocomplete="new-password" /></Field>
  <Field label="Mechanism"><select name="mechanism"><option>SCRAM-SHA-512</option><option>SCRAM-SHA-256</option></select></Field>
</>;

export const userOf = (form: FormData) => ({ name: text(form, 'name'), mechanism: text(form, 'mechanism'), password: String(form.get('password')) });

const operations = ['All', 'Read', 'Write', 'Create', 'Delete', 'Alter', 'Describe', 'ClusterAction', 'DescribeConfigs', 'AlterConfigs', 'IdempotentWrite', 'CreateTokens', 'DescribeTokens', 'TwoPhaseCommit'];

export const AclForm = () => <>
  <Field label="Principal" hint="User:NAME, or User:* for all users"><input name="principal" required defaultValue="User:" autofocus autocomplete="off" spellcheck={false} /></Field>
  <div class="pair">
    <Field label="Permission"><select name="permission"><option>Allow</option><option>Deny</option></select></Field>
    <Field label="Operation"><select name="operation">{operations.map(operation => <option key={operation}>{operation}</option>)}</select></Field>
  </div>
  <div class="pair">
    <Field label="Resource type"><select name="type">{['Topic', 'Group', 'Cluster', 'TransactionalId', 'DelegationToken', 'User'].map(type => <option key={type}>{type}</option>)}</select></Field>
    <Field label="Pattern type"><select name="pattern"><option value="Literal">Literal</option><option value="Prefixed">Prefixed</option></select></Field>
  </div>
  <Field label="Resource name" hint="* matches all; use kafka-cluster for the cluster"><input name="name" required autocomplete="off" spellcheck={false} /></Field>
  <Field label="Host" hint="An IP address, or * for all"><input name="host" required defaultValue="*" autocomplete="off" spellcheck={false} /></Field>
</>;

export const aclOf = (form: FormData) => Object.fromEntries(['type', 'name', 'pattern', 'principal', 'host', 'operation', 'permission'].map(name => [name, text(form, name)]));

export const SubscriptionForm = () => <>
  <Field label="Name"><input name="name" required autofocus autocomplete="off" spellcheck={false} /></Field>
  <Field label="Metrics" hint="Comma-separated name prefixes, or * for all"><input name="metrics" required defaultValue="*" autocomplete="off" spellcheck={false} /></Field>
  <Field label="Clients" hint="client_id=REGEX, client_software_name=REGEX, …; leave empty for all"><input name="match" autocomplete="off" spellcheck={false} /></Field>
  <Field label="Push interval (seconds)"><input name="seconds" type="number" min="1" max="3600" placeholder="300" /></Field>
</>;

export const subscriptionOf = (form: FormData) => ({
  name: text(form, 'name'), metrics: text(form, 'metrics'), match: text(form, 'match'), intervalMs: text(form, 'seconds') ? Number(text(form, 'seconds')) * 1000 : undefined,
});
