import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { type Acl, change, type Listing, type Quota, type QuotaPart, type Subscription, url, type User, useData } from '../api';
import { useDesk } from '../desk';
import { bytes, count, duration } from '../format';
import { Badge, Dialog, Shown } from '../parts';
import { type Operation, useRights } from '../rights';
import { type Column, Table } from '../table';
import { AclForm, aclOf, QuotaForm, quotaOf, SubscriptionForm, subscriptionOf, UserForm, userOf } from './access-forms';

const limits: Record<string, [string, (value: number) => string]> = {
  producer_byte_rate: ['produce', value => `${bytes(value)}/s`],
  consumer_byte_rate: ['fetch', value => `${bytes(value)}/s`],
  request_percentage: ['request time', value => `${value} % of a thread`],
  controller_mutation_rate: ['partition mutations', value => `${value}/s`],
  connection_creation_rate: ['new connections', value => `${value}/s`],
};

const whose = (entity: QuotaPart[]) => entity.map(part => part.name === undefined ? `default ${part.type}` : `${part.type} ${part.name}`).join(', ');

/** Rows of one kind that are listed, added and deleted. */
function Section<T>({ title, about, path, needs, one, columns, keyOf, empty, remove, form, read }: {
  title: string; about: string; path: string; needs: Operation;
  one: string; columns: Column<T>[]; keyOf: (row: T) => string; empty: string;
  remove: (row: T) => [path: string, body: unknown]; form: ComponentChildren; read: (form: FormData) => unknown;
}) {
  const listing = useData<Listing<T>>(url(path), 10_000);
  const { say } = useDesk();
  const readOnly = !useRights().mayChange(needs);
  const [isNew, setNew] = useState(false);
  const [deleted, setDeleted] = useState<T>();
  const close = (done?: string) => { setNew(false); setDeleted(undefined); if (done) { say(done); listing.reload(); } };
  const isOpen = !readOnly && listing.data && !listing.data.without;
  return <section aria-label={title}>
    <div class="heading"><h2>{title}</h2>{isOpen && <button onClick={() => setNew(true)}>Add {one}</button>}</div>
    <p class="lead">{about}</p>
    <Shown from={listing}>{data => <>
      <Table<T> label={`${title} table`} rows={data.rows} keyOf={keyOf} empty={data.without ?? empty} columns={isOpen ? [...columns, {
        title: 'Action', right: true, cell: row => <button class="danger small" aria-label={`Delete ${keyOf(row)}`} onClick={() => setDeleted(row)}>Delete</button>,
      }] : columns} />
      {data.left > 0 && <p class="lead">{count(data.left, 'more row')} not shown.</p>}
    </>}</Shown>
    {isNew && <Dialog title={`Add ${one}`} action="Add" onClose={close} onSubmit={async data => change(path, read(data))}>{form}</Dialog>}
    {deleted && <Dialog danger title={`Delete ${one}?`} action="Delete" onClose={close} onSubmit={() => change(...remove(deleted))}><p>{keyOf(deleted)}</p></Dialog>}
  </section>;
}

export const AccessPage = () => <>
  <h1>Quotas and ACLs</h1>
  <Section<Quota> title="Quotas" one="quota" path="quotas" needs="AlterConfigs"
    about="Rate limits for users, client IDs and IP addresses. Brokers throttle clients that exceed them."
    keyOf={quota => whose(quota.entity)} empty="There are no quotas." form={<QuotaForm />} read={quotaOf}
    remove={quota => ['quotas', { entity: quota.entity, limits: Object.fromEntries(Object.keys(quota.limits).map(name => [name, null])) }]} columns={[
      { title: 'Entity', by: quota => whose(quota.entity), cell: quota => whose(quota.entity) },
      { title: 'Quotas', wraps: true, cell: quota => Object.entries(quota.limits).map(([name, value]) => limits[name] ? `${limits[name][0]} ${limits[name][1](value)}` : `${name} ${value}`).join(', ') },
    ]} />
  <Section<User> title="Users" one="user" path="users" needs="Alter"
    about="SCRAM credentials, which SASL listeners use to authenticate clients."
    keyOf={user => user.name} empty="There are no SCRAM users." form={<UserForm />} read={userOf} remove={user => ['user/delete', { name: user.name }]} columns={[
      { title: 'User', by: user => user.name, cell: user => user.name },
      { title: 'Mechanisms', cell: user => user.mechanisms.join(', ') },
    ]} />
  <Section<Acl> title="ACLs" one="ACL" path="acls" needs="Alter"
    about="Rules that allow or deny operations on resources."
    keyOf={acl => `${acl.principal} ${acl.permission} ${acl.operation} ${acl.type} ${acl.name} ${acl.pattern} ${acl.host}`} empty="There are no ACLs." form={<AclForm />} read={aclOf} remove={acl => ['acl/delete', acl]} columns={[
      { title: 'Principal', by: acl => acl.principal, cell: acl => acl.principal },
      { title: 'Permission', cell: acl => <Badge tone={acl.permission === 'Allow' ? 'good' : 'bad'}>{acl.permission.toLowerCase()}</Badge> },
      { title: 'Operation', by: acl => acl.operation, cell: acl => acl.operation },
      { title: 'Resource', wraps: true, by: acl => `${acl.type} ${acl.name}`, cell: acl => `${acl.type} ${acl.name}${acl.pattern === 'Prefixed' ? '…' : ''}` },
      { title: 'Host', wide: true, cell: acl => acl.host },
    ]} />
  <Section<Subscription> title="Client metrics" one="subscription" path="subscriptions" needs="AlterConfigs"
    about="Subscriptions that ask clients to push their metrics to the brokers."
    keyOf={subscription => subscription.name} empty="There are no subscriptions." form={<SubscriptionForm />} read={subscriptionOf} remove={subscription => ['subscription/delete', { name: subscription.name }]} columns={[
      { title: 'Subscription', by: subscription => subscription.name, cell: subscription => subscription.name },
      { title: 'Metrics', cell: subscription => <code>{subscription.metrics || 'none'}</code> },
      { title: 'Clients', wide: true, cell: subscription => <code>{subscription.match || 'all'}</code> },
      { title: 'Interval', right: true, by: subscription => subscription.intervalMs, cell: subscription => subscription.intervalMs === undefined ? '–' : duration(subscription.intervalMs) },
    ]} />
</>;
