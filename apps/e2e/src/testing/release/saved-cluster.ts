/** The layout of a saved cluster in `testdata/release`, which `save-cluster.ts` writes. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StoredState } from './stored-state.js';

export interface SavedState extends StoredState {
  /** The contents of `revocations.json`, in which a member copies the revocations of its state. */
  readonly revocations?: object | undefined;
}

/** The contents of `expected.json`. */
export interface SavedCluster {
  readonly feature: number;
  readonly isHeld: boolean;
  /** Each name is also a data directory. */
  readonly members: readonly { readonly name: string; readonly peerUrl: string }[];
  /** The state when the members were killed. */
  readonly killed: SavedState;
  /** The state in `backup.db`, in the exports, and at its revision in `archive`. */
  readonly backup: SavedState;
  /** The responses of the discovery service with the data directory `registry`, by path. */
  readonly registry: Readonly<Record<string, object>>;
}

export const DISCOVERY_FLAGS = ['--token-ttl=0', '--advertise-url=http://discovery.invalid'];

/** The flags of the continuous backup, for a member (`--backup-url`) or a command (`--from`). */
export function archiveFlags(directory: string, urlFlag: string): string[] {
  const keyFile = join(directory, 'backup.key');
  const encryption = existsSync(keyFile) ? [`--backup-key-file=${keyFile}`] : [];
  return [`${urlFlag}=file://${join(directory, 'archive')}`, ...encryption];
}

export function readRevocations(dataDir: string): object | undefined {
  const file = join(dataDir, 'revocations.json');
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}
