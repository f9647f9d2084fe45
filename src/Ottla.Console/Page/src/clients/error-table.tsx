import type { JSX } from 'preact';
import { url, useData } from '../api';
import { duration, number, printable } from '../format';
import { Shown } from '../parts';
import { type Column, Table } from '../table';
import { matches } from './matches';
import type { ClientError, ClientErrors } from './types';

const columns: Column<ClientError>[] = [
  { title: 'Client ID', by: row => row.clientIds[0], cell: row => printable(row.clientIds.join(', ')) },
  { title: 'Principal', wide: true, by: row => row.principal, cell: row => printable(row.principal) },
  { title: 'Error', wraps: true, by: row => row.error, cell: row => <>{row.error}<br /><small>{printable(row.detail ?? '')}</small></> },
  { title: 'Resource', by: row => row.resource, cell: row => printable(row.resource ?? '') },
  { title: 'Count', right: true, wide: true, by: row => row.count, cell: row => number(row.count) },
  { title: 'Last', right: true, wide: true, by: row => row.lastAgoMs, cell: row => `${duration(row.lastAgoMs)} ago` },
  { title: 'Address', wide: true, by: row => row.host, cell: row => row.host },
  { title: 'Broker', right: true, wide: true, by: row => row.broker, cell: row => row.broker },
];

function fieldsOf(row: ClientError): (string | undefined)[] {
  return [...row.clientIds, row.principal, row.host, row.error, row.resource];
}

/** A client that cannot log in has errors but no connection, so errors have a table of their own. */
export function ErrorTable({ topic, search }: { topic: string; search: string }): JSX.Element {
  const errors = useData<ClientErrors>(url('clients/errors', { topic }));
  return <Shown from={errors}>{({ rows, gaps }) => <>
    {gaps.map(gap => <p key={gap} class="notice">{gap}</p>)}
    <Table<ClientError> label="Errors" rows={rows.filter(row => matches(search, fieldsOf(row)))} columns={columns}
      keyOf={row => JSON.stringify([row.broker, ...fieldsOf(row)])} empty="No errors were found." />
  </>}</Shown>;
}
