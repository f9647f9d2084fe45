export type MirrorState = 'Stopped' | 'Promoting' | 'Waiting' | 'Copying' | 'Paused' | 'Detached' | 'Promoted';

export interface MirroredPartition {
  topic: string; partition: number; state: MirrorState; end?: number; lag?: number; lagMs?: number; reason?: string;
}

export interface Mirror {
  name: string; state: MirrorState; source?: string; topics?: string; throttle: number; lag: number; lagMs?: number;
  groupOffsetsAgeMs?: number; problems: string[]; partitions: MirroredPartition[]; left: number;
}

export interface Mirrors { mirrors: Mirror[]; unsupported?: string }
