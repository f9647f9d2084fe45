import type { Config } from '../api';

/** The configs of topics, brokers and share groups that are changed most often, in the order in which they are shown. */
const commonConfigs = [
  'retention.ms',
  'retention.bytes',
  'cleanup.policy',
  'log.retention.ms',
  'log.retention.hours',
  'log.retention.bytes',
  'min.insync.replicas',
  'max.message.bytes',
  'message.max.bytes',
  'compression.type',
  'segment.bytes',
  'segment.ms',
  'num.partitions',
  'default.replication.factor',
  'auto.create.topics.enable',
  'listeners',
  'advertised.listeners',
  'log.dirs',
  'share.auto.offset.reset',
  'share.record.lock.duration.ms',
  'share.delivery.count.limit',
];

export function isCommon(config: Config): boolean {
  return commonConfigs.includes(config.name);
}

function rankOf(config: Config): number {
  return isCommon(config) ? commonConfigs.indexOf(config.name) : commonConfigs.length;
}

/** Puts the overridden configs and the common ones before the rest. */
export function compareConfigs(a: Config, b: Config): number {
  return Number(b.own) - Number(a.own) || rankOf(a) - rankOf(b);
}
