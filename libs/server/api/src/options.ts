/** What the api of one member is told at its start, and what it reaches the world through. */
import type { JwtKeys } from '@conclave/auth';
import type { Passwords, Probe, Random, Scheduler } from '@conclave/base';
import type { ReplicaView, Trail } from '@conclave/replica';
import type { BackupPiece, BackupsResponse, LoadHistory } from '@conclave/wire';

export interface ApiOptions {
  /** What Status reports; clients switch features on by it. */
  readonly reportedVersion: string;
  /** Largest proposal; also the measure of RangeStream's chunks. */
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  /** 0: etcd's default of 2 GiB. Negative: no quota. */
  readonly quotaBytes: number;
  readonly maxLearners: number;
  readonly strictReconfigCheck: boolean;
  /** A read that takes longer is logged and counted; default 100. */
  readonly warningApplyMs?: number;
}

export const API_DEFAULTS: ApiOptions = Object.freeze({
  reportedVersion: '3.7.1',
  maxRequestBytes: 1_572_864,
  maxTxnOps: 128,
  quotaBytes: 0,
  maxLearners: 1,
  strictReconfigCheck: true,
});

/** etcd's quota when none is set. */
export const QUOTA_BYTES_DEFAULT = 2 * 1024 * 1024 * 1024;

/** A backup file being read; see `snapshot`. */
export interface BackupBytes {
  /**
   * Of the whole file without its SHA-256 (an estimate above `offset` until the rows end), and where the next
   * piece begins.
   */
  readonly bytes: number;
  readonly offset: number;
  readonly sha256: Uint8Array;
  /** One piece at a time; null bytes: that was all. */
  read(done: (failure: string | null, bytes: Uint8Array | null) => void): void;
}

export interface BackupSource {
  /** A backup of this moment, or what is left of one from `place` on. */
  open(
    place: { readonly id: string; readonly offset: number } | null,
    done: (
      refusal: { readonly code: 'too-many' | 'gone' | 'failed'; readonly text: string } | null,
      reading: BackupBytes | null,
    ) => void,
  ): () => void;
  /** `useful`: its reader may come back for the rest. */
  close(reading: BackupBytes, useful: boolean): void;
}

export type BackupFilesResult<T> =
  | { readonly ok: true; readonly value: T }
  /** Too many at a time; no such backup; a text that says what is wrong. */
  | { readonly ok: false; readonly code: 'busy' | 'missing' | 'failed'; readonly text: string };

export type BackupFilesDone<T> = (result: BackupFilesResult<T>) => void;

/** The backup directory of this member. `take` and `check` answer once they have begun. */
export interface BackupFiles {
  list(done: BackupFilesDone<BackupsResponse>): void;
  take(done: BackupFilesDone<BackupsResponse>): void;
  check(name: string, done: BackupFilesDone<BackupsResponse>): void;
  /** A piece of the file from `offset` on. */
  read(name: string, offset: number, done: BackupFilesDone<BackupPiece>): void;
}

/** What authentication needs beside the log. */
export interface AuthPorts {
  readonly passwords: Passwords;
  /** Tokens are signed with these keys and live so long; null: tokens are simple. */
  readonly jwt: { readonly keys: JwtKeys; readonly ttlMs: number } | null;
  /** Nobody can foretell them. */
  randomBytes(length: number): Uint8Array;
  /** Milliseconds since 1970: when a signed token ends is told by the clock on the wall. */
  wallMs(): number;
}

/** What a process knows of itself and its machine, for whoever looks at the cluster. */
export interface ProcessView {
  /**
   * The pages `/metrics` and `/debug/vars`, as of now. `wanted`: at least what tells of metrics whose names
   * begin so; empty: all.
   */
  metrics(wanted: readonly string[]): string;
  vars(): string;
  /** The load samples that start at or after `sinceMs` (Unix milliseconds). */
  load(sinceMs: number): LoadHistory;
  /** Of Conclave. */
  readonly version: string;
  /** Milliseconds since 1970. */
  readonly startedMs: number;
  wallMs(): number;
  /** Clients must show a certificate. */
  readonly wantsCertificate: boolean;
  /** Bytes of the file system that holds the data; null: it does not tell. */
  disk(done: (space: { readonly free: number; readonly total: number } | null) => void): void;
  /** What the page `/debug/top` answers; null: too many wait for it. Parts of a path, rows of a list. */
  top(depth: number, limit: number, done: (top: TopAnswer | null) => void): void;
}

export interface TopAnswer {
  readonly json: string;
  /** For how long requests had been counted when it was asked. */
  readonly countedMs: number;
}

export interface ApiPorts {
  readonly replica: ReplicaView;
  readonly probe: Probe;
  /** Who changed what; absent: this member remembers nothing of it. */
  readonly trail?: Trail;
  /** Lease ids. */
  readonly random: Random;
  readonly scheduler: Scheduler;
  /** Of the state engine: bytes on disk, and those in use. */
  readonly sizeBytes: () => { readonly total: number; readonly inUse: number };
  /** What Maintenance.Snapshot streams. Without it the method is answered UNIMPLEMENTED. */
  readonly backups?: BackupSource;
  /** Absent: the member has no backup directory. */
  readonly backupFiles?: BackupFiles;
  /** Without it nobody can be given a password, nor log in with one. */
  readonly auth?: AuthPorts;
  /** Without it Insight.Report and Insight.Top are answered UNIMPLEMENTED. */
  readonly process?: ProcessView;
  /** The id of a member that joins now: etcd's SHA-1 over sorted URLs and the wall clock's seconds. */
  readonly newMemberId: (peerURLs: readonly string[]) => bigint;
}
