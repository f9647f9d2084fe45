export interface ClientRow {
  broker: number;
  principal: string;
  host: string;
  port: number;
  clientId: string;
  software: string;
  topic?: string;
  writes: boolean;
  bytesPerSecond: number;
  idleMs: number;
  isClosed: boolean;
}

/** `gaps` says why rows can be missing. */
export interface ClientReport { rows: ClientRow[]; gaps: string[] }

export interface ClientError {
  broker: number;
  clientIds: string[];
  principal: string;
  host: string;
  error: string;
  resource?: string;
  detail?: string;
  count: number;
  lastAgoMs: number;
}

export interface ClientErrors { rows: ClientError[]; gaps: string[] }
