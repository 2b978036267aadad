/** What `Startup` needs from its host. The node app implements this with files and sockets. */
import type { Clock, Probe, Index, Term } from '@conclave/base';
import {
  type BackupFacts,
  type ConfiguredMembers,
  type Contents,
  type DataFacts,
  type JoinStore,
  type JoinTransport,
  type KnownPeer,
  type MemberIdentity,
  type Observations,
  type PeerReport,
  type UnusableData,
  damageOf,
} from '@conclave/recovery';
import type { Entry } from '@conclave/wire';
import type { DeriveMemberId, InitialLog } from './initial-log.js';
import type { OpenedMember } from './open-member.js';

export type Done<T> = (result: T | Error) => void;

export interface StartupDisk {
  /** Reads which files exist, and changes nothing. */
  inspect(done: Done<DataFacts>): void;
  /** Reads the state and the log without opening them for writing. */
  read(done: Done<Contents>): void;
  readonly joinRecord: JoinStore;
  /** The file `force-new-cluster`. It is lost, copied and moved together with the member's data. */
  readonly forceRecord: { read(): string | null; write(text: string | null): void };
  /** The file `recovery-request`. It stays in place when the member's data is moved. */
  readonly request: { read(): Uint8Array | null; remove(): void };
  /** Creates the data, or opens it if `bootstrap` is null. See `StartFlags` for `skipEntry`. */
  open(
    bootstrap: { readonly identity: MemberIdentity; readonly initialLog: InitialLog } | null,
    done: Done<OpenedMember>,
    skipEntry?: string,
  ): void;
  /** Creates the data from a backup. A failure or a crash leaves no member. */
  restore(
    identity: MemberIdentity,
    known: readonly KnownPeer[],
    point: string,
    done: Done<void>,
  ): void;
  /** Converts the files of `etcdutl snapshot restore`. */
  convert(done: Done<void>): void;
  /** Switches a mixed directory to the point that `inspect` reported, and preserves all its files. */
  unmix(done: Done<void>): void;
  /**
   * Makes data with a `Contents.salvage` usable. Its new log ends with the entries that `finish` returns for the
   * next term and index, and is never valid without them.
   */
  salvage(finish: (term: Term, index: Index) => readonly Entry[], done: Done<void>): void;
  /** Preserves the data elsewhere, and leaves the directory empty. */
  moveAside(cause: UnusableData['cause'] | 'saved', done: Done<void>): void;
  /** Preserves a copy of the data, unless it has done so for the request of this time. */
  copyAside(requestMs: number, done: Done<void>): void;
}

/** An empty data directory records its registration with discovery, which a wiped one has lost. */
export interface OwnRegistration {
  readonly isRecorded: boolean;
  /** Call once the registration is known to be this directory's. */
  record(): void;
}

export interface StartupPorts {
  readonly clock: Clock;
  readonly probe: Probe;
  later(task: () => void, ms: number): void;
  readonly disk: StartupDisk;
  /** Serves `Startup.status` and `Startup.handle` on the peer port. Called at most once. */
  listen(done: Done<void>): void;
  readonly transport: JoinTransport;
  queryPeer(url: string, timeoutMs: number, done: Done<PeerReport>): void;
  /** Returns the members from the flags or from discovery. */
  resolve(done: Done<ConfiguredMembers>, registration: OwnRegistration): void;
  /** Returns the member whose peer URLs lead to the same addresses as this member's. */
  findSelf(members: readonly KnownPeer[], done: Done<KnownPeer | undefined>): void;
  readBackups(done: Done<BackupFacts>): void;
  /** Durably removes the mark of `BackupFacts.isMarkedNew`, if there is one. */
  removeFirstStartMark(done: Done<void>): void;
  /** Calls `done` within a bounded time. */
  readBackupEnd(done: Done<Observations['backupEnd']>): void;
  /** Returns a random 64-bit number other than 0. */
  newIncarnation(): bigint;
  readonly deriveMemberId: DeriveMemberId;
  deriveClusterId(memberIds: readonly bigint[]): bigint;
}

/** Classifies an error from reading or opening the data directory. */
export function dataProblemOf(error: Error & { readonly code?: unknown }): DataFacts {
  const problem = damageOf(error);
  const code = typeof error.code === 'string' ? error.code : undefined;
  return problem
    ? { type: 'unusable', problem }
    : { type: 'unavailable', message: error.message, code };
}
