/** The messages of bootstrap and automatic joining (ADR 20). Every request is idempotent. */
import type { TimelinePosition } from '@conclave/wire';
import type { KnownPeer } from './identities.js';
import {
  count,
  decodeJson,
  flag,
  id,
  list,
  nullable,
  object,
  optional,
  optionalFlag,
  text,
  union,
} from './json-schema.js';

interface RequestBase {
  /** The cluster token, which guards against a reused address. Empty if the sender has none. */
  readonly token: string;
  /** The sender's peer URLs. With TLS, its certificate must be valid for one of them. */
  readonly peerURLs: readonly string[];
}

export interface AddRequest extends RequestBase {
  readonly type: 'add';
  readonly clusterId: bigint;
  /** The ID for the new learner. */
  readonly memberId: bigint;
  readonly name: string;
  /** The highest feature number that the sender supports. */
  readonly feature: number;
  /** The sender replaces a permanent learner. */
  readonly staysLearner: boolean;
  /** With this many voters, the sender joins only as a replacement. */
  readonly votersMax?: number | undefined;
  /** See `UnusableData`. */
  readonly committed?: TimelinePosition | undefined;
}

export interface PromoteRequest extends RequestBase {
  readonly type: 'promote';
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** See `JoinRecord`. */
  readonly isSuccessor?: boolean | undefined;
}

export type JoinRequest =
  /** `confirms` is set in the last round before a bootstrap decision. */
  | (RequestBase & { readonly type: 'status'; readonly confirms: boolean })
  /** A running member reports to a disconnected peer that their cluster exists. */
  | (RequestBase & { readonly type: 'announce'; readonly clusterId?: bigint | undefined })
  | AddRequest
  | PromoteRequest;

export interface InitialIncarnation {
  readonly id: bigint;
  readonly peerURLs: readonly string[];
  readonly incarnation: bigint;
}

/** The decision to create a cluster from data directories that were all empty at one moment. */
export interface BootstrapDecision {
  readonly clusterId: bigint;
  readonly members: readonly InitialIncarnation[];
  /** Identifies the backup that every initial member starts from. Null for an empty cluster. */
  readonly restorePoint: string | null;
  /** The restore flags that all initial members had. A stored decision may lack them. */
  readonly restoreFlags?: string | undefined;
}

export interface ReportedMember extends KnownPeer {
  /** Whether the reporting member has a Raft connection to it. */
  readonly isConnected: boolean;
  readonly isPermanentLearner: boolean;
}

/** The sender has no data, and consents to a bootstrap with these IDs. */
export interface EmptyStatus {
  readonly type: 'empty';
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly incarnation: bigint;
  /** Whether it is configured to start from a backup. */
  readonly restores: boolean;
  readonly restoreFlags?: string | undefined;
}

/** The sender is running on its data. */
export interface MemberStatus {
  readonly type: 'member';
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly term: number;
  readonly isLeader: boolean;
  /** Empty while the sender replays its log. */
  readonly members: readonly ReportedMember[];
  /** The incarnations that are known to have run, and so may have voted. */
  readonly incarnations: readonly bigint[];
  /** Null unless the sender is an initial member. */
  readonly decision: BootstrapDecision | null;
  /** See `JoinRecord`. */
  readonly createdWith?: string | undefined;
  /** A forced start has removed a standby, which may rejoin. */
  readonly awaitsStandby?: boolean | undefined;
  /** Not sent. The transport sets it from the headers of the response. */
  readonly isOlderRelease?: boolean;
}

export type JoinResponse =
  | EmptyStatus
  | MemberStatus
  /** The sender is creating its data directory, or runs and still expects the requester to create its own. */
  | { readonly type: 'bootstrapping'; readonly decision: BootstrapDecision }
  /** `promotes` is false for a learner that an operator added, who also promotes it. */
  | { readonly type: 'added'; readonly memberId: bigint; readonly promotes: boolean }
  /** The requested ID has been used, so the sender must choose another. */
  | { readonly type: 'id-used' }
  | { readonly type: 'ok' }
  /** The request may succeed later. */
  | { readonly type: 'wait'; readonly reason: string }
  | { readonly type: 'rejected'; readonly reason: string }
  /** The sender runs on its data without `--auto-join`. */
  | { readonly type: 'unsupported' };

export type JoinReply = JoinResponse | { readonly type: 'unreachable'; readonly error: string };

/** The reply of one contact in a round of status requests. */
export interface ContactReply {
  readonly peerURLs: readonly string[];
  readonly reply: JoinReply;
}

export interface JoinTransport {
  /** Tries the URLs of one member in order. Calls `done` exactly once, and never synchronously. */
  send(
    urls: readonly string[],
    request: JoinRequest,
    timeoutMs: number,
    done: (reply: JoinReply) => void,
  ): void;
}

export type JoinHandler = (request: JoinRequest, respond: (response: JoinResponse) => void) => void;

export const STATUS_TIMEOUT_MS = 3_000;
/** Covers a ReadIndex round and a membership change on the leader. */
export const CHANGE_TIMEOUT_MS = 10_000;

export function statusesOf(replies: readonly ContactReply[]): MemberStatus[] {
  return replies.flatMap(({ reply }) => (reply.type === 'member' ? [reply] : []));
}

export function wait(reason: string): JoinResponse {
  return { type: 'wait', reason };
}

/** Returns the response to a request that is meant for another cluster, or null. */
export function checkToken(request: JoinRequest, own: string): JoinResponse | null {
  const isOther = request.token !== own && request.token !== '' && own !== '';
  return isOther ? wait('it has a different --initial-cluster-token') : null;
}

/** Describes a reply that is not the expected one, for the log. */
export function describeReply(reply: JoinReply): string {
  switch (reply.type) {
    case 'unreachable':
      return `it is unreachable (${reply.error})`;
    case 'unsupported':
      return 'it runs without --auto-join';
    case 'wait':
    case 'rejected':
      return reply.reason;
    case 'bootstrapping':
      return 'it is bootstrapping a cluster';
    default:
      return `unexpected response "${reply.type}"`;
  }
}

const BASE = { token: text, peerURLs: list(text) };
const PEER = { id, peerURLs: list(text) };

export const DECISION_SCHEMA = object<BootstrapDecision>({
  clusterId: id,
  members: list(object<InitialIncarnation>({ ...PEER, incarnation: id })),
  restorePoint: nullable(text),
  restoreFlags: optional(text),
});

export const COMMITTED_SCHEMA = optional(
  object<TimelinePosition>({ index: count, term: count, id: nullable(count) }),
);

const REQUEST_SCHEMA = union<JoinRequest>({
  status: object({ ...BASE, confirms: flag }),
  announce: object({ ...BASE, clusterId: optional(id) }),
  add: object({
    ...BASE,
    clusterId: id,
    memberId: id,
    name: text,
    feature: count,
    staysLearner: optionalFlag,
    votersMax: optional(count),
    committed: COMMITTED_SCHEMA,
  }),
  promote: object({ ...BASE, clusterId: id, memberId: id, isSuccessor: optional(flag) }),
});

const RESPONSE_SCHEMA = union<JoinResponse>({
  empty: object({
    clusterId: id,
    memberId: id,
    incarnation: id,
    restores: flag,
    restoreFlags: optional(text),
  }),
  member: object({
    clusterId: id,
    memberId: id,
    term: count,
    isLeader: flag,
    members: list(
      object<ReportedMember>({
        ...PEER,
        name: text,
        isConnected: flag,
        isPermanentLearner: optionalFlag,
      }),
    ),
    incarnations: list(id),
    decision: nullable(DECISION_SCHEMA),
    createdWith: optional(text),
    awaitsStandby: optional(flag),
  }),
  bootstrapping: object({ decision: DECISION_SCHEMA }),
  added: object({ memberId: id, promotes: flag }),
  'id-used': object({}),
  ok: object({}),
  wait: object({ reason: text }),
  rejected: object({ reason: text }),
  unsupported: object({}),
});

/** Returns null if the request is invalid. */
export function decodeJoinRequest(json: string): JoinRequest | null {
  return decodeJson(REQUEST_SCHEMA, json);
}

/** Returns null if the response is invalid. */
export function decodeJoinResponse(json: string): JoinResponse | null {
  return decodeJson(RESPONSE_SCHEMA, json);
}
