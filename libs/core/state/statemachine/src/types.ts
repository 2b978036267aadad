import type { AuthErrorCode, AuthStore, Tokens } from '@conclave/auth';
import type { EngineOp, Index, Revision, Term } from '@conclave/base';
import type { Footprint } from '@conclave/memory';
import type { LargeRevision, MvccEvent, MvccStore, WriteOutcome } from '@conclave/mvcc';
import type { Leases } from '@conclave/lease';
import type { ConfChange, ConfState, Entry, Revocations, TxnRequest } from '@conclave/wire';
import type { ArchiveTimelineView } from './archive-timeline.js';
import type { TimelineView } from './timeline.js';
import type { QuotaErrorCode, QuotaView } from './quotas/quotas.js';
import type { UpgradeView } from './upgrade-progress.js';
import type { V2State } from './v2-state.js';

/** The errors of a committed request. The `api` package maps them to etcd's codes and messages. */
export type ApplyErrorCode =
  | AuthErrorCode
  | QuotaErrorCode
  | 'quota-exceeded'
  | 'too-many-revocations'
  | 'compacted'
  | 'future-revision'
  | 'key-not-found'
  | 'lease-not-found'
  | 'invalid-sort-option'
  | 'import-order'
  | 'lease-exists'
  | 'lease-ttl-too-large'
  | 'no-space'
  | 'corrupt'
  | 'member-exists'
  | 'member-not-found'
  | 'peer-urls-exist'
  | 'member-not-learner'
  | 'too-many-learners'
  /** A removal would leave no voter. */
  | 'not-enough-started'
  | 'session-unknown'
  | 'sequence-too-low'
  | 'write-id-expired'
  | 'write-id-reused'
  | 'unknown-request'
  /** An import is in progress, so clients cannot write. */
  | 'importing'
  | 'recovering'
  | 'import-not-empty'
  /** The import has ended or was replaced by another. */
  | 'import-unknown'
  /** Not every member has published support for the feature number. */
  | 'feature-not-supported';

export type ApplyResult =
  | {
      readonly ok: true;
      readonly revision: Revision;
      /** The response message without its header. */
      readonly body: Uint8Array;
    }
  | {
      readonly ok: true;
      readonly revision: Revision;
      readonly body: null;
      /**
       * The argument for `MvccStore.readResponse`. It is missing for a duplicate write whose
       * response was too large to store.
       */
      readonly outcome?: WriteOutcome;
    }
  | {
      readonly ok: false;
      readonly code: ApplyErrorCode;
      readonly revision: Revision;
      /** The encoded QuotaViolation of `quota-exceeded`, unless a session could not store it. */
      readonly violation?: Uint8Array;
    };

/** The side effects of one entry, filled in by the applier. */
export interface ApplyEffects {
  events: readonly MvccEvent[];
  large: LargeRevision | null;
  compacted: Revision | null;
  crossedGap: Revision | null;
  restored: boolean;
}

export interface Applied {
  readonly index: Index;
  /** The entry's RequestHeader.ID, or 0n for an empty entry. */
  readonly requestId: bigint;
  /** The user in the entry's header. Empty if authentication is disabled. */
  readonly username: string;
  readonly result: ApplyResult;
  /** The label in metrics. Empty for an empty entry or a configuration change. */
  readonly operation: string;
  /** The request, if the entry is a transaction. It borrows the entry's bytes. */
  readonly txn: TxnRequest | null;
  /** The store's revision after the entry. Only an import has `events` of several revisions. */
  readonly revision: Revision;
  readonly events: readonly MvccEvent[];
  /** Set instead of `events` if the entry changed too many keys to list them. */
  readonly large: LargeRevision | null;
  /** The new compact revision, if the entry was a compaction. */
  readonly compacted: Revision | null;
  /** The end of the revision gap that the entry crossed, if any. It precedes the entry's changes. */
  readonly crossedGap: Revision | null;
  /** True if an import replaced the store, so watchers must resync from its history. */
  readonly restored: boolean;
  /** Set for a CONF_CHANGE entry. `change` is passed to Raft, and is null if it was rejected. */
  readonly confChange: { readonly change: ConfChange | null } | null;
}

/** While `copying`, clients can neither read nor write. While `following`, they can only read. */
export type ImportPhase = 'none' | 'copying' | 'following';

export interface MemberRecord {
  readonly id: bigint;
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
  /** Empty until the member has published its attributes. */
  readonly name: string;
  readonly clientURLs: readonly string[];
  /** A random ID of the member's data directory, or 0n until published. */
  readonly incarnation: bigint;
  /** The highest feature number that the member's build supports, or 0 until published. */
  readonly feature: number;
  /** Set for a learner that runs with `--standby`. Membership changes and upgrades do not wait for it. */
  readonly isStandby?: true | undefined;
}

export interface Alarm {
  readonly memberId: bigint;
  /** An AlarmType: 1 for NOSPACE, 2 for CORRUPT. */
  readonly alarm: number;
}

export type StateKind = 'versions' | 'keys' | 'leases' | 'v2-keys' | 'users-and-roles';

export interface KindFootprint {
  readonly kind: StateKind;
  readonly footprint: Footprint;
}

/** Everything that a committed entry can change. Apply is a pure function of (state, entry). */
export interface Machine {
  readonly store: MvccStore;
  readonly leases: Leases;
  readonly auth: AuthStore;
  /** Local to this member and not replicated. */
  readonly tokens: Tokens;
  /** etcd's v2 keys, which are separate from the v3 keys. */
  readonly v2: V2State;
  readonly quotas: QuotaView;
  /** The memory that the state takes, in total and by kind. It differs between members. */
  readonly footprint: Footprint;
  readonly footprints: readonly KindFootprint[];
  /**
   * What tokens and sessions take in addition. They have fixed bounds and no request deletes them, so they
   * must not raise an alarm.
   */
  readonly boundedFootprint: Footprint;
  /** The revoked certificates, as the same object until they change. */
  readonly revocations: Revocations;
  readonly archive: ArchiveTimelineView;
  readonly timeline: TimelineView;
  /** See `Recovery.stamp`. Null until the feature number allows recoveries to be recorded. */
  readonly recoveryStamp: number | null;
  /** See `Recovery`. */
  readonly termOffset: number;
  readonly missingStandbys: number;
  /** A new client session must start after this time. See client-sessions.ts. */
  readonly writeIdHorizonMs: number;
  readonly appliedIndex: Index;
  readonly appliedTerm: Term;
  readonly confState: ConfState;
  /** Sorted by ID. */
  readonly members: readonly MemberRecord[];
  /**
   * Members that were removed and demoted, but are still Raft peers because their votes may be
   * counted. The leader removes their IDs after the joint configuration ends.
   */
  readonly leaving: readonly MemberRecord[];
  isRemoved(id: bigint): boolean;
  readonly alarms: readonly Alarm[];
  /** The cluster's feature number. See features.ts. */
  readonly feature: number;
  /** The highest feature number that this build supports. */
  readonly featureSupported: number;
  /** The lowest feature number at which this build serves clients. */
  readonly featureMin: number;
  readonly upgrade: UpgradeView;
  readonly clusterVersion: string;
  readonly importPhase: ImportPhase;
  /** The ID of the import in progress, or empty. */
  readonly importId: string;

  /**
   * Returns true if `apply(entry)` can run at once and without I/O. Otherwise calls `ready` when the
   * caller should call this again. Each call stages one slice of a write, and that entry must
   * then be applied next, unless `attach` replaces the state.
   */
  prefetch(entry: Entry, ready: () => void): boolean;
  /** Starts caching what a later entry is likely to read. Returns false if that is too much. */
  readAhead(entry: Entry): boolean;
  /**
   * Applies the entry at appliedIndex + 1. `nowMs` affects only local lease and token deadlines.
   */
  apply(entry: Entry, nowMs: number): Applied;
  /** Records the configuration that Raft computed after a `confChange`. */
  confStateChanged(confState: ConfState): void;

  /** Returns the changes since the last call as one atomic batch. Only one may be in flight. */
  takeBatch(): { readonly ops: readonly EngineOp[]; readonly appliedIndex: Index };
  batchDone(): void;
  readonly overlayBytes: number;
}
