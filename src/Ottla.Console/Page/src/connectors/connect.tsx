import type { JSX } from 'preact';
import { ConnectorPage } from './connector';
import { ConnectorList } from './connector-list';
import './connectors.css';

export function ConnectPage(): JSX.Element {
  const name = new URLSearchParams(location.search).get('name');
  return <div class="connect">{name ? <ConnectorPage key={name} name={name} /> : <ConnectorList />}</div>;
}
