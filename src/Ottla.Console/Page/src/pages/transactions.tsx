import { useState } from 'preact/hooks';
import { change, get, type HangingTransaction, sentence, type Transaction, type Transactions, url, useData } from '../api';
import { useDesk } from '../desk';
import { count, duration, number, when } from '../format';
import { Badge, Dialog, Shown } from '../parts';
import { useRights } from '../rights';
import { Link, topicPath } from '../router';
import { Table } from '../table';

const state = (of: Transaction) => of.state === 'Ongoing' ? <Badge tone="good">open</Badge> : <Badge tone="warn">{of.state === 'PrepareCommit' ? 'committing' : 'aborting'}</Badge>;

export function TransactionsPage() {
  const transactions = useData<Transactions>(url('transactions'), 2000);
  const { say, readOnly } = useDesk();
  const [ended, setEnded] = useState<Transaction>();
  const now = Date.now();
  return <>
    <h1>Transactions</h1>
    <h2>Open</h2>
    <Shown from={transactions}>{data => <>
      {data.problem && <p class="notice">{data.problem}</p>}
      <Table<Transaction> label="Open transactions" rows={data.open} keyOf={transaction => transaction.id} sortedBy="Transactional ID"
        empty="There are no open transactions." columns={[
          { title: 'Transactional ID', by: transaction => transaction.id, cell: transaction => transaction.id },
          { title: 'State', by: transaction => transaction.state, cell: state },
          { title: 'Open for', right: true, by: transaction => transaction.start === undefined ? undefined : now - transaction.start, cell: transaction => transaction.start === undefined ? '–' : <span title={`Times out after ${duration(transaction.timeoutMs)}`}>{duration(now - transaction.start)}</span> },
          { title: 'Partitions', wide: true, cell: transaction => transaction.partitions.length === 0 ? 'none yet' : `${transaction.partitions.slice(0, 3).join(', ')}${transaction.partitions.length + transaction.left > 3 ? ` and ${transaction.partitions.length + transaction.left - 3} more` : ''}` },
          { title: 'Producer', wide: true, right: true, by: transaction => transaction.producer, cell: transaction => `${transaction.producer}, epoch ${transaction.epoch}` },
          { title: 'Coordinator', wide: true, right: true, by: transaction => transaction.coordinator, cell: transaction => <Link to={`/broker/${transaction.coordinator}`}>{transaction.coordinator}</Link> },
          ...readOnly ? [] : [{ title: 'Action', right: true, cell: (transaction: Transaction) => transaction.state === 'Ongoing' && <button class="danger small" aria-label={`Abort ${transaction.id}`} onClick={() => setEnded(transaction)}>Abort</button> }],
        ]} />
      {data.left > 0 && <p class="lead">{count(data.left, 'more open transaction')} not shown. To list all: ottla transactions --bootstrap-server HOST:PORT list</p>}
    </>}</Shown>
    <Hanging />
    {ended && <Dialog danger title={`Abort the transaction of ${ended.id}?`} action="Abort" onClose={done => { setEnded(undefined); if (done) { say(done); transactions.reload(); } }} onSubmit={() => change('transaction/abort', { name: ended.id, producer: ended.producer, epoch: ended.epoch, start: ended.start })}>
      <p>Consumers with read_committed skip its messages. Its producer is fenced, so the application must create a new one.</p>
    </Dialog>}
  </>;
}

/** Every leader is asked, so it is done when somebody wants to know. */
function Hanging() {
  const { say } = useDesk();
  const readOnly = !useRights().mayChange('Alter');
  const [found, setFound] = useState<{ hanging: HangingTransaction[]; partitions: number; offline: number; failed: number }>();
  const [problem, setProblem] = useState('');
  const [isBusy, setBusy] = useState(false);
  const look = async () => {
    setBusy(true);
    setProblem('');
    try { setFound(await get(url('transactions/hanging'))); } catch (fault) { setProblem(sentence(fault)); }
    setBusy(false);
  };
  const [aborted, setAborted] = useState<HangingTransaction>();
  const close = (done?: string) => { setAborted(undefined); if (done) { say(done); void look(); } };
  return <>
    <h2>Hanging</h2>
    <p class="lead">A hanging transaction is open in a partition, but no coordinator will complete it. It blocks consumers with read_committed.</p>
    <div class="tools"><button onClick={look} disabled={isBusy}>{isBusy ? 'Searching…' : 'Find hanging transactions'}</button></div>
    {problem && <p class="notice bad" role="alert">{problem}</p>}
    <div role="status">{found?.hanging.length === 0 && <p>No hanging transactions in {count(found.partitions, 'partition')}.</p>}</div>
    {found && found.offline > 0 && <p class="notice">{count(found.offline, 'offline partition')} could not be searched.</p>}
    {found && found.failed > 0 && <p class="notice">
      {count(found.failed, 'partition')} could not be searched. The search needs the Read permission on each topic.
    </p>}
    {found && found.hanging.length > 0 && <p class="notice">
      A running transaction also appears here if you may not describe its transactional ID.
    </p>}
    {found && found.hanging.length > 0 && <Table<HangingTransaction> label="Hanging transactions" rows={found.hanging} keyOf={row => `${row.topic}-${row.partition}-${row.producer}`} empty="" columns={[
      { title: 'Topic', by: row => row.topic, cell: row => <Link to={topicPath(row.topic)}>{row.topic}</Link> },
      { title: 'Partition', right: true, by: row => row.partition, cell: row => row.partition },
      { title: 'Start offset', right: true, wide: true, by: row => row.start, cell: row => number(row.start) },
      { title: 'Last message', right: true, by: row => row.last, cell: row => when(row.last) },
      { title: 'Producer', right: true, wide: true, by: row => row.producer, cell: row => `${row.producer}, epoch ${row.epoch}` },
      ...readOnly ? [] : [{ title: 'Action', right: true, cell: (row: HangingTransaction) => <button class="danger small" aria-label={`Abort the transaction in ${row.topic}-${row.partition}`} onClick={() => setAborted(row)}>Abort</button> }],
    ]} />}
    {aborted && <Dialog danger title={`Abort the transaction in ${aborted.topic}-${aborted.partition}?`} action="Abort" onClose={close} onSubmit={() => change('transactions/hanging/abort', aborted)}>
      <p>Consumers with read_committed skip the messages that producer {aborted.producer} has written there from offset {number(aborted.start)}. This cannot be undone.</p>
    </Dialog>}
  </>;
}
