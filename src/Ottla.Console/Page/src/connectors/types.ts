export interface Failure { exception: string; rootCause?: string; trace?: string }

/** A task, or without `task` the connector's own instance. */
export interface Instance { task?: number; state: string; worker: string; failure?: Failure }

export interface ConnectorStatus {
  name: string;
  type: string;
  instance: Instance;
  tasks: Instance[];
  topics: string[];
  group?: string;
}

export interface Connector { status: ConnectorStatus; lag?: number; hasGroup: boolean }

/** Without `url`, no Connect cluster is configured. */
export interface Connectors { url?: string; connectors: Connector[] }

export interface ConnectorDetails {
  connector: Connector;
  rights: { seesFailures: boolean; changesConnectors: boolean };
}

export interface Action { verb: 'Restart' | 'Pause' | 'Resume'; task?: number }
