/** The settings and dependencies of the uploader. */
import type { Clock, Probe } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { ReplicaView } from '@conclave/replica';
import type { Backups } from '@conclave/snapshot';
import type { GapMode, Machine } from '@conclave/statemachine';
import type { RetentionPolicy } from '../format/records.js';

export interface ArchiveOptions extends RetentionPolicy {
  readonly fullBackupIntervalMs: number;
  /** The minimum time between the starts of two segment uploads, unless there is a backlog. */
  readonly uploadIntervalMs: number;
  /** How often a follower checks the leader's progress while there are changes. */
  readonly followIntervalMs: number;
  /** The size at which a segment, or a part of a full backup, ends. */
  readonly objectBytes: number;
  /** The number of names to request in one listing. */
  readonly pageSize: number;
  /** `--revision-gap`. Defaults to `on`. */
  readonly revisionGap?: GapMode;
}

export const ARCHIVE_DEFAULTS = {
  // Leaves half of the one-second loss window for the upload itself.
  uploadIntervalMs: 500,
  followIntervalMs: 30_000,
  objectBytes: 8 * 1024 * 1024,
  pageSize: 1_000,
} as const satisfies Partial<ArchiveOptions>;

/** `error` is a message for the operator, or null on success. */
export type StoreDone<T> = (error: string | null, result?: T) => void;

export interface ObjectCheck {
  /** The stored bytes that were downloaded. */
  readonly bytes: number;
  /** Describes why the object is unusable. Null if it is intact. */
  readonly damage: string | null;
}

/**
 * An object store that compresses, checksums and encrypts its objects. Every call completes
 * asynchronously and within a bounded time. A call that fails may still take effect, even later.
 */
export interface ArchiveStore {
  /** Stores the concatenated chunks. If the object exists, it succeeds and changes nothing. */
  create(name: string, chunks: readonly Uint8Array[], done: StoreDone<void>): void;
  /** The result is null if the object does not exist. */
  read(name: string, done: StoreDone<Uint8Array | null>): void;
  /** Verifies an object's checksums without holding it in memory. Null if it does not exist. */
  check(name: string, done: StoreDone<ObjectCheck | null>): void;
  /** Returns the first `limit` names that start with `prefix` and sort after `after`. */
  list(prefix: string, after: string, limit: number, done: StoreDone<readonly string[]>): void;
  /** Returns the Unix time at which the object was written, by the store's clock. Null if it is missing. */
  modifiedMs(name: string, done: StoreDone<number | null>): void;
  delete(names: readonly string[], done: StoreDone<void>): void;
}

export interface UploaderPorts {
  readonly store: ArchiveStore;
  readonly machine: Machine;
  readonly log: Pick<DurableLog, 'cut' | 'lastIndex' | 'term' | 'read'>;
  readonly backups: Pick<Backups, 'openRows' | 'close'>;
  /** Not called before the first poll. */
  replica(): Pick<
    ReplicaView,
    | 'clusterId'
    | 'isLeader'
    | 'leaderId'
    | 'term'
    | 'propose'
    | 'linearizableRead'
    | 'after'
    | 'isConnected'
  >;
  readonly clock: Clock;
  readonly probe: Probe;
  /** Returns a unique 64-bit ID in hex. */
  newId(): string;
}

export interface UploadContext extends UploaderPorts {
  readonly options: ArchiveOptions;
}
