/** The configuration of the API, and the ports through which it reaches other components. */
import type { JwtKeys } from '@conclave/auth';
import {
  ETCD_DEFAULTS,
  type Passwords,
  type Probe,
  type Random,
  type Scheduler,
} from '@conclave/base';
import { type MemoryHost, fixedMemory } from '@conclave/memory';
import type { ReplicaView } from '@conclave/replica';
import type { MemberSurvey } from '@conclave/wire';

export interface ApiOptions {
  /** The etcd version that Status reports. Clients enable features based on it. */
  readonly reportedVersion: string;
  /** The maximum size of a proposal, and the target size of a RangeStream chunk. */
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  /** 0 selects etcd's default of 2 GiB, and a negative value disables the quota. */
  readonly quotaBytes: number;
  /** The limit on the queued requests of each type. */
  readonly queuedWriteBytesMax: number;
  /** The limit on the values that one transaction rewrites with `ignore_value`. */
  readonly copiedBytesMax: number;
  readonly memoryHost: MemoryHost;
  readonly maxLearners: number;
  readonly strictReconfigCheck: boolean;
  /** A read that takes longer is logged and counted. Defaults to 100. */
  readonly warningApplyMs?: number;
}

export const API_DEFAULTS: ApiOptions = Object.freeze({
  reportedVersion: '3.7.1',
  maxRequestBytes: ETCD_DEFAULTS.maxRequestBytes,
  maxTxnOps: 128,
  quotaBytes: 0,
  queuedWriteBytesMax: 256 * 1024 * 1024,
  copiedBytesMax: 256 * 1024 * 1024,
  memoryHost: fixedMemory(),
  maxLearners: 1,
  strictReconfigCheck: true,
});

/** etcd's default quota. */
export const QUOTA_BYTES_DEFAULT = 2 * 1024 * 1024 * 1024;

/** A backup that is being read. The `snapshot` package implements it. */
export interface BackupBytes {
  /**
   * The size of the file without its SHA-256. Until the last row has been read, it is an estimate
   * that exceeds `offset`, where the next chunk begins.
   */
  readonly bytes: number;
  readonly offset: number;
  readonly sha256: Uint8Array;
  /** Reads the next chunk. `bytes` is null at the end. Only one read may be in progress. */
  read(done: (failure: string | null, bytes: Uint8Array | null) => void): void;
}

export interface BackupSource {
  /**
   * Opens a new backup, or resumes an earlier one at `position`. Returns a function that cancels
   * the attempt.
   */
  open(
    position: { readonly id: string; readonly offset: number } | null,
    done: (
      error: { readonly code: 'too-many' | 'gone' | 'failed'; readonly text: string } | null,
      reading: BackupBytes | null,
    ) => void,
  ): () => void;
  /** If `mayResume` is true, the client may return for the rest. */
  close(reading: BackupBytes, mayResume: boolean): void;
}

/** The ports that authentication needs. */
export interface AuthPorts {
  readonly passwords: Passwords;
  /** The signing keys and TTL of JWTs, or null for simple tokens. */
  readonly jwt: { readonly keys: JwtKeys; readonly ttlMs: number } | null;
  /** Must be cryptographically secure. */
  randomBytes(length: number): Uint8Array;
  /** Unix time in milliseconds, for the expiry of JWTs. */
  wallMs(): number;
}

export interface ApiPorts {
  readonly replica: ReplicaView;
  readonly probe: Probe;
  /** Generates lease IDs. */
  readonly random: Random;
  readonly scheduler: Scheduler;
  /** The size of the state engine on disk, and the part of it that is in use. */
  readonly sizeBytes: () => { readonly total: number; readonly inUse: number };
  /** Calls `done` within a bounded time, with the members that have responded. */
  readonly surveyMembers?:
    | ((ids: readonly bigint[], done: (reports: readonly MemberSurvey[]) => void) => void)
    | undefined;
  readonly isOnlyCopyDamaged?: () => boolean;
  /** Without it, Maintenance.Snapshot returns UNIMPLEMENTED. */
  readonly backups?: BackupSource;
  /** Without it, passwords can be neither set nor verified. */
  readonly auth?: AuthPorts | undefined;
  /**
   * Returns the ID for a new member: as in etcd, a SHA-1 of the sorted URLs and the current time.
   */
  readonly newMemberId: (peerURLs: readonly string[]) => bigint;
}
