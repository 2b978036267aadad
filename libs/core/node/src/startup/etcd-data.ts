/**
 * Rejects a data directory that etcd has run on. Its members stop at different indexes, so all new members
 * must be created from the same directory.
 */
import * as path from 'node:path';
import { shellWord } from '@conclave/base';
import type { DataFacts } from '@conclave/recovery';
import { holdsEtcd } from '@conclave/storage';
import { DEFAULT_FLAGS } from '../config/flag-table.js';
import type { NodeConfig } from '../config/node-config.js';

type MigrationFlags = Pick<
  NodeConfig,
  'dataDir' | 'walDir' | 'name' | 'initialCluster' | 'initialClusterToken' | 'advertisePeerURLs'
>;

const DEFAULT_URL = DEFAULT_FLAGS.text('initial-advertise-peer-urls');

/** Returns null if the directory has no files of etcd. */
export function refuseEtcdData(config: MigrationFlags): DataFacts | null {
  if (!holdsEtcd(config.dataDir)) return null;
  const walDir = config.walDir === null ? '' : ' and without --wal-dir';
  const refusal =
    `data directory ${config.dataDir} contains etcd data; to convert a copy of it, run ` +
    `\`${migrateCommand(config)}\`, then start with --data-dir ${shellWord(convertedDataDir(config))}${walDir}`;
  return { type: 'etcd', refusal };
}

/** Returns the command, quoted for a shell. Flags that have their default value are omitted. */
export function migrateCommand(config: MigrationFlags): string {
  const { dataDir, walDir, name, initialCluster, initialClusterToken, advertisePeerURLs } = config;
  const cluster = initialCluster.flatMap((m) => m.peerURLs.map((url) => `${m.name}=${url}`)).join();
  const flags: readonly (readonly [flag: string, value: string, fallback: string])[] = [
    ['from-data-dir', path.resolve(dataDir), ''],
    ['wal-dir', walDir === null ? '' : path.resolve(walDir), ''],
    ['data-dir', convertedDataDir(config), ''],
    ['name', name, DEFAULT_FLAGS.text('name')],
    ['initial-cluster', cluster, `${name}=${DEFAULT_URL}`],
    ['initial-cluster-token', initialClusterToken, DEFAULT_FLAGS.text('initial-cluster-token')],
    ['initial-advertise-peer-urls', advertisePeerURLs.join(), DEFAULT_URL],
  ];
  const given = flags.filter(([, value, fallback]) => value !== fallback);
  const words = given.map(([flag, value]) => `--${flag} ${shellWord(value)}`);
  return `conclavectl migrate ${words.join(' ')}`;
}

function convertedDataDir({ dataDir }: MigrationFlags): string {
  return `${path.resolve(dataDir)}.conclave`;
}
