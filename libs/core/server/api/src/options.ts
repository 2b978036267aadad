/** The configuration of the API, and the ports through which it reaches other components. */
import type { JwtKeys } from '@conclave/auth';
import {
  ETCD_DEFAULTS,
  type Passwords,
  type Probe,
  type Random,
  type Scheduler,
} from '@conclave/base';
import type { ReplicaView, AuditLog } from '@conclave/replica';
import type {
  ArchivePiece,
  ArchiveRangesResponse,
  BackupPiece,
  ReadArchiveRequest,
  BackupsResponse,
  ClusterEvent,
  GatewayLink,
  LoadHistory,
} from '@conclave/wire';

export interface ApiOptions {
  /** The etcd version that Status reports. Clients enable features based on it. */
  readonly reportedVersion: string;
  /** The maximum size of a proposal, and the target size of a RangeStream chunk. */
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  /** 0 selects etcd's default of 2 GiB, and a negative value disables the quota. */
  readonly quotaBytes: number;
  /** The limit on the writes of heavy clients that wait to be proposed. */
  readonly queuedWriteBytesMax: number;
  /** The limit on the values that one transaction rewrites with `ignore_value`. */
  readonly copiedBytesMax: number;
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

export type BackupFilesResult<T> =
  | { readonly ok: true; readonly value: T }
  /** `busy`: too many operations are in progress. `missing`: the backup does not exist. */
  | { readonly ok: false; readonly code: 'busy' | 'missing' | 'failed'; readonly text: string };

export type BackupFilesDone<T> = (result: BackupFilesResult<T>) => void;

/**
 * The backup directory of this member. `take` and `check` complete as soon as the work has started.
 */
export interface BackupFiles {
  list(done: BackupFilesDone<BackupsResponse>): void;
  take(done: BackupFilesDone<BackupsResponse>): void;
  check(name: string, done: BackupFilesDone<BackupsResponse>): void;
  /** Reads one chunk of a file, starting at `offset`. */
  read(name: string, offset: number, done: BackupFilesDone<BackupPiece>): void;
}

/** Reads the continuous backup. See the RPCs `ArchiveRanges` and `ReadArchive`. */
export interface ArchiveBrowserPort {
  ranges(): ArchiveRangesResponse;
  read(request: ReadArchiveRequest, done: BackupFilesDone<ArchivePiece>): void;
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

/** Information about the process and its host, for diagnostics. */
export interface ProcessView {
  /**
   * Returns the content of `/metrics`. It includes at least the metrics whose names start with one
   * of `wanted`, or all metrics if that is empty.
   */
  metrics(wanted: readonly string[]): string;
  vars(): string;
  /** The load samples that start at or after `sinceMs` (Unix milliseconds). */
  load(sinceMs: number): LoadHistory;
  gateways(): GatewayLink[];
  /** The Conclave version. */
  readonly version: string;
  /** Unix time in milliseconds. */
  readonly startedMs: number;
  wallMs(): number;
  /** True if clients must present a certificate. */
  readonly wantsCertificate: boolean;
  /** Reports the size in bytes of the file system that holds the data, or null if it is unknown. */
  disk(done: (space: { readonly free: number; readonly total: number } | null) => void): void;
  /**
   * Returns the content of `/debug/top`, or null if too many requests are pending. `depth` is the
   * number of path segments in a prefix, and `limit` the number of rows per list.
   */
  top(depth: number, limit: number, done: (top: TopResult | null) => void): void;
}

export interface TopResult {
  readonly json: string;
  /** How long requests had been counted. */
  readonly countedMs: number;
}

export interface ApiPorts {
  readonly replica: ReplicaView;
  readonly probe: Probe;
  /** The audit log. Without it, this member does not record the authors of changes. */
  readonly trail?: AuditLog;
  /** Generates lease IDs. */
  readonly random: Random;
  readonly scheduler: Scheduler;
  /** The size of the state engine on disk, and the part of it that is in use. */
  readonly sizeBytes: () => { readonly total: number; readonly inUse: number };
  /** Without it, Maintenance.Snapshot returns UNIMPLEMENTED. */
  readonly backups?: BackupSource;
  /** Absent if the member has no backup directory. */
  readonly backupFiles?: BackupFiles | undefined;
  /** Absent without `--backup-url`. */
  readonly archiveBrowser?: ArchiveBrowserPort | undefined;
  /** Without it, passwords can be neither set nor verified. */
  readonly auth?: AuthPorts | undefined;
  /** Without it, Insight.Report and Insight.Top return UNIMPLEMENTED. */
  readonly process?: ProcessView | undefined;
  /** The member's event history, oldest first. */
  readonly events?: () => readonly ClusterEvent[];
  /**
   * Returns the ID for a new member: as in etcd, a SHA-1 of the sorted URLs and the current time.
   */
  readonly newMemberId: (peerURLs: readonly string[]) => bigint;
}
