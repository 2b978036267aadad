/**
 * What a process reports to `conclavectl doctor` without a quorum or a login (ADR 24): log positions
 * and members, but never keys or values.
 */
import type { Index, Term } from '@conclave/base';
import type { Epoch, MemberRecord } from '@conclave/statemachine';
import { count, decodeJson, flag, id, list, object, optional, text, union } from './json-schema.js';

export const RECOVERY_PATH = '/debug/recovery';
/** The state's limit, and room for the entries that are not applied yet. */
const EPOCHS_MAX = 20_000;

export type ListedMember = Pick<
  MemberRecord,
  'id' | 'name' | 'isLearner' | 'peerURLs' | 'clientURLs'
>;

/** The evidence that a member without a leader no longer has its registered peer address, and the remedy. */
export interface LostAddress {
  readonly reason: string;
  readonly advice: string;
}

/** Describes the data of one member. */
export interface DataSummary {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Empty if it is withheld. */
  readonly dataDir: string;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** A lower bound. */
  readonly commitIndex: Index;
  /** Of the whole log. Empty until the cluster has its first epoch. */
  readonly epochs: readonly Epoch[];
  readonly members: readonly ListedMember[];
  /** Whether `--force-new-cluster` would be refused because of an earlier start. */
  readonly hasForceRecord: boolean;
  /** A lower bound of the cluster's feature number. An unreadable state has neither this nor the next. */
  readonly clusterFeature?: number | undefined;
  /** The ID of the cluster's continuous backup, or 0n if it has had none. */
  readonly archiveId?: bigint | undefined;
  /** The peers with which a running member has found a fork. */
  readonly forkedPeers?: readonly bigint[] | undefined;
  /** The members with a CORRUPT alarm. Only a running member reports them. */
  readonly corrupt?: readonly bigint[] | undefined;
  /** Whether a running member has `--auto-join`. */
  readonly autoJoins?: boolean | undefined;
  /** The names of the `RejectedPeers` of a running member. */
  readonly rejectedPeers?: readonly string[] | undefined;
  /** The URLs in a running member's `--initial-cluster` at which the cluster has no member. */
  readonly unlistedURLs?: readonly string[] | undefined;
  /** The `PeerScheme.obstacle` of a running member. */
  readonly tlsObstacle?: string | undefined;
  readonly lostAddress?: LostAddress | undefined;
  /** The index that each peer has acknowledged to this member. A shorter log was reverted. */
  readonly acknowledged?: readonly { readonly id: bigint; readonly index: Index }[] | undefined;
}

/** The plan of a process that waits to start, and its reason. */
interface StartStatus {
  readonly plan?: string | undefined;
  readonly reason?: string | undefined;
}

export type RecoveryStatus =
  | (DataSummary &
      StartStatus & {
        readonly type: 'member';
        readonly name: string;
        readonly hasLeader: boolean;
        /** The process is about to apply `--force-new-cluster`. */
        readonly isForcing?: boolean | undefined;
      })
  /** The process is waiting to join. With `hasData`, it has data that it cannot use. */
  | (StartStatus & {
      readonly type: 'waiting';
      readonly name: string;
      readonly hasData: boolean;
      /** Set while the process waits to carry out `recover restore`. */
      readonly isRestoring?: boolean | undefined;
    });

const START = { plan: optional(text), reason: optional(text) };
const MEMBER = { id, name: text, isLearner: flag, peerURLs: list(text), clientURLs: list(text) };

const SCHEMA = union<RecoveryStatus>({
  member: object({
    name: text,
    hasLeader: flag,
    clusterId: id,
    memberId: id,
    dataDir: text,
    lastIndex: count,
    lastTerm: count,
    commitIndex: count,
    epochs: list(object<Epoch>({ index: count, term: count, id: integer }), EPOCHS_MAX),
    members: list(object<ListedMember>(MEMBER)),
    hasForceRecord: flag,
    clusterFeature: optional(count),
    archiveId: optional(id),
    forkedPeers: optional(list(id)),
    acknowledged: optional(list(object<{ id: bigint; index: Index }>({ id, index: count }))),
    corrupt: optional(list(id)),
    rejectedPeers: optional(list(text)),
    unlistedURLs: optional(list(text)),
    autoJoins: optional(flag),
    isForcing: optional(flag),
    tlsObstacle: optional(text),
    lostAddress: optional(object<LostAddress>({ reason: text, advice: text })),
    ...START,
  }),
  waiting: object({ name: text, hasData: flag, isRestoring: optional(flag), ...START }),
});

/** The marker for dropped epochs has a negative ID. */
function integer(value: unknown): number {
  return typeof value === 'number' && value < 0 ? -count(-value) : count(value);
}

/** Returns null if the response is invalid. */
export function decodeRecoveryStatus(json: string): RecoveryStatus | null {
  return decodeJson(SCHEMA, json);
}
