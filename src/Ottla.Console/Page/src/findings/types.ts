export type SubjectKind = 'broker' | 'topic' | 'group' | 'connector' | 'client' | 'transaction' | 'mirror' | 'listener' | 'schema';

/** What a finding is about. A topic with a partition and an offset is one message. */
export interface Subject { kind: SubjectKind; name: string; partition?: number; offset?: number }

export interface Finding {
  rule: string;
  isFailure: boolean;
  harm?: 'loss' | 'stall' | 'risk' | 'advice';
  summary: string;
  effect?: string;
  cause?: string;
  remedy?: string;
  command?: string;
  details: string[];
  subjects: Subject[];
}

export interface OldestRecord { topic: string; partition: number; offset: number; waitingMs: number }
export interface MemberEvent { at: number; client: string; host: string; action: string; reason: string }
export interface ClusterEvent { at: number; text: string; isBad: boolean }
