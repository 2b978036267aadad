import type { Index, Metadata, StatusCode, Term, WriteSequence } from '@conclave/base';
import type { SnapshotMeta } from '../raft/message.js';

/**
 * What runs over a link: the handshake of every connection, Calls of a gateway or member, and
 * snapshot streams. Types only; the bytes are in `codec.ts`.
 *
 * Every connection opens with `hello` from the one who dialled and `hello-answer` or `refusal` from
 * the other. On `/raft` Raft frames follow, on `/link` Calls, on `/raft/snapshot` one snapshot.
 */

/** A frame as the link schedules it: at most this many bytes, so that no Call holds up another. */
export const LINK_FRAME_BYTES_MAX = 64 * 1024;
/** Message bytes in one `data` frame; the rest of the 64 KiB is left for its head. */
export const LINK_FRAGMENT_BYTES_MAX = LINK_FRAME_BYTES_MAX - 16;
/** Message bytes in one `unary` or `answer` frame. */
export const LINK_UNARY_BYTES_MAX = LINK_FRAME_BYTES_MAX - 512;
/** Heads that hold at a time; each may be as large as metadata may be. */
export const CALL_HEADS_MAX = 16;
/** One WebSocket message: many frames. */
export const LINK_BATCH_BYTES_MAX = 4 * 1024 * 1024;
export const LINK_BATCH_FRAMES_MAX = 65_536;
/** Data in one `snapshot-chunk`. */
export const SNAPSHOT_CHUNK_BYTES_MAX = 1024 * 1024;

export type LinkRole = 'member' | 'gateway';

export interface Hello {
  readonly type: 'hello';
  readonly role: LinkRole;
  /** 0n: a gateway that does not know the cluster yet. */
  readonly clusterId: bigint;
  /** The member that dials; 0n for a gateway. */
  readonly from: bigint;
  /** The member it means to reach; 0n: whoever answers. */
  readonly to: bigint;
  /** 64 random bits made with the data directory; 0n for a gateway. */
  readonly incarnation: bigint;
  /** The session of this process, by which a write that is sent again happens once; 0n: none. */
  readonly session: bigint;
  /** The highest feature number that the member supports. A gateway always sends 6. */
  readonly feature: number;
  /** For logs. */
  readonly name: string;
  /** Where a member that does not know the dialer can ask it who is in the cluster; a gateway has none. */
  readonly peerURLs: readonly string[];
}

/** Who a member says it is, in every hello and every answer. */
export interface LinkIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly incarnation: bigint;
  /** The highest feature number this build supports. */
  readonly feature: number;
  readonly name: string;
  /** What it advertises to members; a gateway has none. */
  readonly peerURLs?: readonly string[];
}

export interface HelloAnswer {
  readonly type: 'hello-answer';
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly incarnation: bigint;
  readonly feature: number;
  readonly name: string;
}

export type RefusalCode =
  | 'unknown-format'
  | 'other-cluster'
  | 'other-member'
  | 'other-incarnation'
  | 'removed'
  | 'unknown-member'
  | 'too-many-links'
  | 'bad-hello'
  | 'stopping'
  /** The build supports less than the cluster's feature number needs. */
  | 'feature-too-low';

export interface RefusalReason {
  readonly code: RefusalCode;
  readonly text: string;
}

/** Answers a hello that is not accepted; the connection is closed behind it. */
export interface Refusal extends RefusalReason {
  readonly type: 'refusal';
}

/**
 * Opens a connection of a client, which is neither member nor gateway: there it stands in for `hello`, and
 * no port of members takes it.
 */
export interface ClientHello {
  readonly type: 'client-hello';
  /** The highest `CallFrames` number this client knows. */
  readonly frames: number;
  /** For logs. */
  readonly name: string;
}

/** The answer to `client-hello`. */
export interface Welcome {
  readonly type: 'welcome';
  /** What both sides may send: the lower of their two numbers. */
  readonly frames: number;
  /** Calls that the client may have open at a time. */
  readonly callsMax: number;
  /** Version of the server. */
  readonly version: string;
}

/** Which frames carry Calls: told in the first words of a connection, so that there can be more later. */
export const CallFrames = {
  /** `open`, `data`, `half-close`, `end`. */
  PLAIN: 1,
  /** Also `head`, `unary` and `answer`. */
  UNARY: 2,
} as const;

/** In [1, 2^32 - 1], chosen by the side that opens, unique among its open Calls. */
export type CallId = number;

export interface OpenFrame {
  readonly type: 'open';
  readonly callId: CallId;
  readonly method: string;
  readonly metadata: Metadata;
  /** Time left in whole milliseconds; null: no deadline. */
  readonly timeoutMs: number | null;
}

/** A piece of a message of either direction; `last` ends the message. A message may be empty. */
export interface DataFrame {
  readonly type: 'data';
  readonly callId: CallId;
  /** At most LINK_FRAGMENT_BYTES_MAX. Decoded: a view of the input. */
  readonly fragment: Uint8Array;
  readonly last: boolean;
}

/** The asking side will send no more messages. */
export interface HalfCloseFrame {
  readonly type: 'half-close';
  readonly callId: CallId;
}

export interface CancelFrame {
  readonly type: 'cancel';
  readonly callId: CallId;
}

/** The answering side's last frame of a Call. */
export interface EndFrame {
  readonly type: 'end';
  readonly callId: CallId;
  readonly status: StatusCode;
  readonly message: string;
}

/**
 * What many Calls have in common, said once. It holds from here on for its number, until another head takes
 * that; numbers are below `CALL_HEADS_MAX`.
 */
export interface HeadFrame {
  readonly type: 'head';
  readonly head: number;
  readonly method: string;
  readonly metadata: Metadata;
}

/** A Call of one small message, whole: what `open`, one `data` and `half-close` say otherwise. */
export interface UnaryFrame {
  readonly type: 'unary';
  readonly callId: CallId;
  /** Number of a head that was said before. */
  readonly head: number;
  /** As in `OpenFrame`. */
  readonly timeoutMs: number | null;
  /** Null: it is no write of a session. */
  readonly place: WriteSequence | null;
  /** At most LINK_UNARY_BYTES_MAX. Decoded: a view of the input. */
  readonly message: Uint8Array;
}

/** The one small message that answers a Call, which ends well with it. */
export interface AnswerFrame {
  readonly type: 'answer';
  readonly callId: CallId;
  /** As in `UnaryFrame`. */
  readonly message: Uint8Array;
}

/** The receiver of data took `bytes` of it: the sender may send as many more. */
export interface CreditFrame {
  readonly type: 'credit';
  readonly callId: CallId;
  /** In [1, 2^31 - 1]. */
  readonly bytes: number;
}

/** Answered by a pong with the same token. */
export interface PingFrame {
  readonly type: 'ping';
  readonly token: number;
}

export interface PongFrame {
  readonly type: 'pong';
  readonly token: number;
}

export interface LinkMember {
  readonly id: bigint;
  readonly name: string;
  readonly linkUrls: readonly string[];
  readonly learner: boolean;
}

/** What a member tells those linked to it, at the start and at every change. */
export interface MembersFrame {
  readonly type: 'members';
  readonly term: Term;
  /** As the sending member knows it; 0n: it knows no leader. */
  readonly leaderId: bigint;
  /**
   * Of when the list is: term and index of the last entry that the member had applied. Of two lists of one
   * cluster the one of the later entry is the newer one. 0 and 0: an older build, which does not say.
   */
  readonly appliedTerm: Term;
  readonly appliedIndex: Index;
  readonly members: readonly LinkMember[];
}

/** Offers a snapshot; answered by a `snapshot-ack` that says from which chunk on. */
export interface SnapshotBeginFrame {
  readonly type: 'snapshot-begin';
  /** Names this snapshot to the receiver, so that a later connection can resume it. */
  readonly snapshotId: bigint;
  /** Of the rows in the chunks; judged by the receiver, which names an unknown one. */
  readonly format: number;
  readonly clusterId: bigint;
  /** The replicated feature number of the state: the receiver must know it. */
  readonly feature: number;
  readonly meta: SnapshotMeta;
}

export interface SnapshotChunkFrame {
  readonly type: 'snapshot-chunk';
  readonly snapshotId: bigint;
  /** From 0, in order. */
  readonly number: number;
  /** CRC-32C of `data`; checked by the decoder. */
  readonly crc: number;
  /** At most SNAPSHOT_CHUNK_BYTES_MAX. Decoded: a view of the input. */
  readonly data: Uint8Array;
}

export interface SnapshotEndFrame {
  readonly type: 'snapshot-end';
  readonly snapshotId: bigint;
  readonly chunks: number;
  readonly rows: number;
  /** Of all chunks together. */
  readonly bytes: number;
  /** CRC-32C carried on over all chunks. */
  readonly crc: number;
}

export type SnapshotAckState = 'receiving' | 'received' | 'refused';

export interface SnapshotAckFrame {
  readonly type: 'snapshot-ack';
  readonly snapshotId: bigint;
  readonly state: SnapshotAckState;
  /** The chunk wanted next: everything before it is kept by the receiver. */
  readonly next: number;
  /** Chunks that may be sent before the next ack. */
  readonly credit: number;
  /** Why, when refused. */
  readonly text: string;
}

export type LinkFrame =
  | Hello
  | HelloAnswer
  | Refusal
  | OpenFrame
  | DataFrame
  | HalfCloseFrame
  | HeadFrame
  | UnaryFrame
  | AnswerFrame
  | ClientHello
  | Welcome
  | CancelFrame
  | EndFrame
  | CreditFrame
  | PingFrame
  | PongFrame
  | MembersFrame
  | SnapshotBeginFrame
  | SnapshotChunkFrame
  | SnapshotEndFrame
  | SnapshotAckFrame;
