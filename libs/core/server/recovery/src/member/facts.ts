/**
 * The facts from which a member decides how it starts (ADR 25). They are plain data. A fact that was
 * requested but could not be established is `Unknown`, which never means "empty".
 */
import type { Index } from '@conclave/base';
import type { GapMode } from '@conclave/statemachine';
import type {
  BootstrapFlags,
  KnownPeer,
  MemberIdentity,
  RemoteCluster,
} from '../formats/identities.js';
import type { ContactReply } from '../formats/join-messages.js';
import type { JoinRecord, UnusableData } from '../formats/join-record.js';
import type { RecoveryRequest } from '../formats/recovery-request.js';
import { type DataCopy, copyAt } from '../model/data-copy.js';
import type { BackupFacts } from './backup-facts.js';
import type { Contents } from './contents.js';

export interface Unknown {
  readonly unknown: string;
}

export const NO_RESPONSE: Unknown = { unknown: 'the check for a backup has not finished yet' };

export interface StartFlags extends BootstrapFlags {
  /** For messages. */
  readonly dataDir: string;
  /** True for `--initial-cluster-state existing`. */
  readonly onlyJoins: boolean;
  readonly tokenKind: 'default' | 'custom' | 'discovery';
  /** See `JoinRequest`. */
  readonly joinToken: string;
  /** Whether only this host can reach the advertised peer URLs. */
  readonly isOnLoopback: boolean;
  readonly autoJoin: {
    readonly rejoinsAfterRemoval: boolean;
    /** The value of `--replace-dead-after`. */
    readonly replaceDeadMs?: number;
  } | null;
  readonly force: boolean;
  readonly revisionGap: GapMode;
  readonly standby: boolean;
  /** The value of `--unsafe-skip-entry`, or empty. */
  readonly skipEntry: string;
  /** Empty without `--backup-url`. */
  readonly backupUrl: string;
  readonly restore: {
    readonly url: string;
    readonly isBackupUrl: boolean;
    /** Whether a revision or a time is requested. */
    readonly hasTarget: boolean;
    /** The other restore flags and their values, in a fixed order. Empty for the latest point. */
    readonly options: string;
  } | null;
  /** The highest feature number that this build supports. */
  readonly feature: number;
  /** Whether `--auto-finalize-after` is `never`. */
  readonly finalizesManually: boolean;
  /** The value of `--finalize-upgrade`, or 0. */
  readonly approvedFeature: number;
  /** The request of `conclavectl recover` that has set some of these flags. */
  readonly request?: RecoveryRequest;
}

/** A directory over which an older copy of itself was written. */
export interface MixedData {
  readonly evidence: string;
  /** Why some versions of the state cannot be used. */
  readonly problems: readonly string[];
  /** The latest point from which the member can continue, if there is one. */
  readonly point: {
    readonly contents: Contents;
    /** Whether entries or votes from after the copy are missing. */
    readonly loss: 'none' | 'unknown' | 'certain';
    readonly hasPeers: boolean;
  } | null;
}

export type DataFacts =
  /** `previous` is the directory to which earlier data was moved. */
  | { readonly type: 'empty'; readonly previous?: string | undefined }
  /** It is locked, not mounted, or of a newer release. This shows nothing about its contents. */
  | { readonly type: 'unavailable'; readonly message: string; readonly code?: string | undefined }
  /** `refusal` is null if `etcdutl snapshot restore` created the directory. */
  | { readonly type: 'etcd'; readonly refusal: string | null }
  | { readonly type: 'unusable'; readonly problem: UnusableData }
  | {
      readonly type: 'member';
      readonly identity: MemberIdentity;
      readonly mixed: MixedData | null;
      /** Only in a dry run, which then shows what a restart of the running member would do. */
      readonly isInUse?: boolean;
    };

export interface ConfiguredMember extends Omit<KnownPeer, 'id'> {
  /** Its ID in a new cluster. By default, that is derived from its peer URLs and the cluster token. */
  readonly id?: bigint;
  /** The shell command that deletes its registration from the discovery token. */
  readonly deleteCommand?: string;
}

/** The members from the flags or from discovery. */
export interface ConfiguredMembers<T = ConfiguredMember> {
  readonly members: readonly T[];
  /** False if `members` serves only to find a cluster, and must not become a new one. */
  readonly isComplete: boolean;
  /** Defaults to `flags`. SRV records have no member names. */
  readonly source?: 'flags' | 'dns' | 'token';
  /** The cluster that has published `members` to the discovery token, if any. */
  readonly publishedId?: bigint | null;
  /** The size of the discovery token, or `--grow-to`. See `AddRequest`. */
  readonly votersMax?: number | undefined;
  /** Why this member cannot bootstrap from the token's registrations, and how to continue. */
  readonly obstacle?: { readonly reason: string; readonly advice: string } | null;
}

/** What a process with data reports on its peer port. */
export interface PeerReport extends RemoteCluster {
  /** Absent while the process waits to start. */
  readonly feature?: number;
  readonly isOlderRelease?: boolean;
  /** This and the next three are absent if the process did not serve its recovery status. */
  readonly clusterFeature?: number | undefined;
  readonly memberId?: bigint;
  readonly commitIndex?: Index;
  /** It is about to apply `--force-new-cluster`. */
  readonly isForcing?: boolean;
}

export interface PeerReply {
  readonly url: string;
  readonly report: PeerReport | Unknown;
}

/** The facts that take time to establish. `decideStart` requests each one when it needs it. */
export interface Observations {
  readonly contents: Contents;
  /** What can be read of the data without opening it, even if it is unusable. */
  readonly remains: Contents | Unknown;
  /** The processes at this member's own peer URLs, before it listens there. */
  readonly twins: readonly PeerReply[];
  /** The processes at the URLs of the other members. */
  readonly peers: readonly PeerReply[];
  /** With the IDs that a new cluster would have. */
  readonly configured:
    | (ConfiguredMembers<ConfiguredMember & KnownPeer> & { readonly clusterId: bigint })
    | Unknown;
  /** The ID of the listed member whose peer URLs resolve to this member's, or null. */
  readonly listedId: bigint | null;
  /** The replies to a round of status requests. */
  readonly contacts: readonly ContactReply[];
  /** The replies to a second round, which precedes a bootstrap. */
  readonly confirmation: readonly ContactReply[];
  readonly backups: BackupFacts | Unknown;
  /** The latest point at `--backup-url`, or null if there is none. */
  readonly backupEnd:
    | { readonly clusterId: bigint; readonly index: Index; readonly revision: number }
    | Unknown
    | null;
}

export interface StartFacts extends Partial<Observations> {
  readonly flags: StartFlags;
  /** The members of `--initial-cluster`, with the IDs that they had in a new cluster. */
  readonly listed: readonly KnownPeer[];
  readonly data: DataFacts;
  /** Without data, or with unusable data, it has the incarnation that new data will have. */
  readonly joinRecord: JoinRecord | null;
  /** The text of the file `force-new-cluster`, or null. */
  readonly forceRecord: string | null;
  /** The request of `conclavectl recover`, until it is dropped or has become part of `flags`. */
  readonly request?: RecoveryRequest | Unknown | undefined;
  /** The Unix time at which `request` was read. */
  readonly wallMs?: number;
  /** The time since this start began. */
  readonly elapsedMs: number;
  /** How long this process has listened for peers since it knew the configured members. */
  readonly listenedMs: number;
  /** The clusters that the configuration names. A member joins no other. */
  readonly namedClusters: readonly bigint[];
  /** The URLs of members of a running cluster that the configuration omits. */
  readonly survivors: readonly (readonly string[])[];
  /** See `Namesake`. */
  readonly namesakeAbsentMs: number;
  /** Whether this process has already requested its admission. */
  readonly hasApplied: boolean;
}

export function isUnknown(fact: unknown): fact is Unknown {
  return typeof fact === 'object' && fact !== null && 'unknown' in fact;
}

export type PeerCopy = PeerReport & DataCopy & { readonly url: string };

/** Returns the processes that responded. A report has no epochs, so no fork among them is known. */
export function reportsOf(replies: readonly PeerReply[]): PeerCopy[] {
  return replies.flatMap(({ url, report }) =>
    isUnknown(report) ? [] : copyAt(report.commitIndex, { ...report, url }),
  );
}
