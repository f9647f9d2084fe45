import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import './app.css';
import { change, loggedOut, type Overview, type QuorumStatus, url, useData } from './api';
import { icon } from './base';
import { Badge, toMain, Toast } from './parts';
import { BalancePage } from './balance/balance';
import { ClientsPage } from './clients/clients';
import { ConnectPage } from './connectors/connect';
import { AccessPage } from './pages/access';
import { BrokersPage, BrokerPage } from './pages/brokers';
import { GroupPage } from './pages/group';
import { GroupsPage } from './pages/groups';
import { LivePage } from './pages/live';
import { LoginPage } from './pages/login';
import { OverviewPage } from './pages/overview';
import { SubjectPage } from './schemas/subject';
import { SubjectsPage } from './schemas/subjects';
import { TopicPage } from './pages/topic';
import { TopicsPage } from './pages/topics';
import { TransactionsPage } from './pages/transactions';
import { MirrorsPage } from './mirrors/mirrors';
import { QuorumBanner } from './quorum-banner';
import { Link, useAddress } from './router';
import { escapeRenderedText } from './safe-text';
import { printable } from './format';
import { restoreAddress } from './single-sign-on';
import { type Desk, DeskContext } from './desk';
import { UserMenu } from './user-menu';

const pages = [['Overview', '/'], ['Topics', '/topics'], ['Groups', '/groups'], ['Clients', '/clients'], ['Schemas', '/schemas'], ['Connect', '/connect'], ['Transactions', '/transactions'], ['Brokers', '/brokers'], ['Mirrors', '/mirrors'], ['Quotas and ACLs', '/access'], ['Live', '/live']] as const;

/** An address may have been typed, or cut by somebody's mail. */
function decoded(part: string) {
  try { return decodeURIComponent(part); } catch { return part; }
}

function page(path: string) {
  const [, room = '', name = '', tab = ''] = path.split('/').map(decoded);
  switch (room) {
    case '': return { at: '/', title: 'Overview', body: <OverviewPage /> };
    case 'topics': return { at: '/topics', title: 'Topics', body: <TopicsPage /> };
    case 'topic': return { at: '/topics', title: name, body: <TopicPage key={name} name={name} tab={tab} /> };
    case 'groups': return { at: '/groups', title: 'Groups', body: <GroupsPage /> };
    case 'group': {
      const id = name || (new URLSearchParams(location.search).get('id') ?? '');
      return { at: '/groups', title: id, body: <GroupPage key={id} id={id} /> };
    }
    case 'clients': {
      const topic = new URLSearchParams(location.search).get('topic') ?? '';
      const search = new URLSearchParams(location.search).get('search') ?? '';
      return { at: '/clients', title: 'Clients', body: <ClientsPage key={search} topic={topic} firstSearch={search} /> };
    }
    case 'schemas': return { at: '/schemas', title: 'Schemas', body: <SubjectsPage /> };
    case 'subject': {
      const subject = new URLSearchParams(location.search).get('name') ?? '';
      return { at: '/schemas', title: subject, body: <SubjectPage key={subject} name={subject} /> };
    }
    case 'connect': return { at: '/connect', title: 'Kafka Connect', body: <ConnectPage /> };
    case 'mirrors': return { at: '/mirrors', title: 'Mirrors', body: <MirrorsPage /> };
    case 'transactions': return { at: '/transactions', title: 'Transactions', body: <TransactionsPage /> };
    case 'brokers': return { at: '/brokers', title: 'Brokers', body: <BrokersPage /> };
    case 'balance': return { at: '/brokers', title: 'Balance', body: <BalancePage /> };
    case 'broker': return { at: '/brokers', title: `Broker ${name}`, body: <BrokerPage key={name} id={name} /> };
    case 'access': return { at: '/access', title: 'Quotas and ACLs', body: <AccessPage /> };
    case 'live': return { at: '/live', title: 'Live', body: <LivePage /> };
    default: return { at: '', title: 'Not found', body: <div class="empty"><h1>Page not found</h1><p><Link to="/">Go to the overview</Link></p></div> };
  }
}

/** Asks for a login where the console wants one, and forgets what it showed. */
function Door() {
  const [reason, setReason] = useState('');
  useEffect(() => {
    const close = (event: Event) => setReason((event as CustomEvent<string>).detail);
    addEventListener(loggedOut, close);
    return () => removeEventListener(loggedOut, close);
  }, []);
  return reason ? <LoginPage reason={reason} onEntered={() => setReason('')} /> : <App />;
}

const leave = async () => dispatchEvent(new CustomEvent(loggedOut, { detail: await change('logout', {}) }));

function App() {
  const path = useAddress().split('?')[0] ?? '/';
  const [said, say] = useState('');
  const overview = useData<Overview>(url('overview'));
  const quorum = useData<QuorumStatus>(url('quorum'), 2000, false);
  const outage = quorum.data?.outage;
  useEffect(() => { if (quorum.data && overview.data) overview.reload(); }, [outage?.summary]);
  const shown = page(path);
  useEffect(() => { document.title = `${printable(shown.title)} · Ottla`; }, [shown.title]);
  // the tabs of a topic are one page
  const place = path.split('/').slice(0, 3).join('/');
  const last = useRef(place);
  useEffect(() => { if (last.current !== place) toMain(); last.current = place; }, [place]);
  // On a phone, the menu scrolls sideways.
  useEffect(() => {
    const current = document.querySelector<HTMLElement>('header nav [aria-current]');
    const menu = current?.parentElement;
    if (current && menu) menu.scrollLeft = current.offsetLeft - (menu.clientWidth - current.clientWidth) / 2;
  }, [shown.at, overview.data?.user]);
  const desk: Desk = { say, overview, readOnly: overview.data?.readOnly ?? true, outage };
  return (
    <DeskContext.Provider value={desk}>
      <a class="skip" href="#main">Skip to content</a>
      <header>
        <Link to="/" class="brand"><img src={icon} alt="" width="28" height="28" />Ottla</Link>
        <nav aria-label="Pages">
          {pages.map(([title, to]) => <Link key={to} to={to} aria-current={shown.at === to ? 'page' : undefined}>{title}</Link>)}
        </nav>
        {overview.data?.readOnly && <Badge tone="quiet">read-only</Badge>}
        <p class="cluster" title="Cluster ID">{overview.data?.clusterId}</p>
        {overview.data?.user && <UserMenu user={overview.data.user} />}
        {overview.data?.user && <button class="leave" title={`Logged in as ${overview.data.user}`} onClick={leave}>Log out</button>}
      </header>
      <main id="main" tabIndex={-1} aria-label={shown.title}><QuorumBanner status={quorum} />{shown.body}</main>
      <Toast text={said} onGone={() => say('')} />
    </DeskContext.Provider>
  );
}

escapeRenderedText();
restoreAddress();
render(<Door />, document.getElementById('app')!);
