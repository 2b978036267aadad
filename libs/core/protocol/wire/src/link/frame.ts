import type { PriorityTable } from '../priorities.js';
import type { Index, Metadata, StatusCode, Term, WriteSequence } from '@conclave/base';
import type { TimelineStamp, TimelineSummary } from '../raft/timeline.js';
import type { SnapshotMeta } from '../raft/message.js';
import type { Revocations } from '../generated/index.js';

/**
 * The types of link frames: handshakes, calls and snapshot streams. `codec.ts` encodes them.
 *
 * The dialer starts every connection with `hello`, and the listener accepts or refuses it. `/raft`
 * then carries Raft frames, `/link` carries calls, and `/raft/snapshot` carries one snapshot.
 */

/** The size limit of a call frame, so that one call cannot delay the others. */
export const LINK_FRAME_BYTES_MAX = 64 * 1024;
/** The payload limit of a `data` frame, which leaves space for its header. */
export const LINK_FRAGMENT_BYTES_MAX = LINK_FRAME_BYTES_MAX - 16;
/** The message size limit of a single-frame request or response. */
export const LINK_UNARY_BYTES_MAX = LINK_FRAME_BYTES_MAX - 512;
/** The number of header sets that a connection can store at a time. */
export const HEADER_TABLE_ENTRIES_MAX = 16;

export const LINK_BATCH_FRAMES_MAX = 65_536;
/** The payload limit of a `snapshot-chunk`. */
export const SNAPSHOT_CHUNK_BYTES_MAX = 1024 * 1024;

export type LinkRole = 'member' | 'gateway';

export interface Hello {
  readonly type: 'hello';
  readonly role: LinkRole;
  /** 0n if the dialer is a gateway that has not yet learned the cluster ID. */
  readonly clusterId: bigint;
  /** The ID of the dialing member, or 0n for a gateway. */
  readonly from: bigint;
  /** The ID of the expected member, or 0n for any member. */
  readonly to: bigint;
  /** A random value that identifies the data directory, or a gateway's process (0n if it is older). */
  readonly incarnation: bigint;
  /** The session that deduplicates this process's retried writes, or 0n. */
  readonly session: bigint;
  /** The highest feature number that the member supports. A gateway always sends 6. */
  readonly feature: number;
  /** Used in logs. */
  readonly name: string;
  /** Lets a member that does not recognize the dialer fetch its membership. Empty for a gateway. */
  readonly peerURLs: readonly string[];
  /** Absent for a gateway. */
  readonly timeline?: TimelineStamp | undefined;
}

/** The identity that a member presents in a handshake. */
export interface LinkIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly incarnation: bigint;
  /** The highest feature number that this build supports. */
  readonly feature: number;
  readonly name: string;
  /** The advertised peer URLs. Absent for a gateway. */
  readonly peerURLs?: readonly string[];
  /** Returns the stamp for a handshake with member `to`. */
  readonly stampFor?: (to: bigint) => TimelineStamp | undefined;
}

export interface HelloResponse {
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
  /** The build does not support the cluster's feature number. */
  | 'feature-too-low';

export interface RefusalReason {
  readonly code: RefusalCode;
  readonly text: string;
  /** Only in response to a `hello` that has one. */
  readonly timeline?: TimelineStamp | undefined;
}

/** Rejects a `hello`. The connection is then closed. */
export interface Refusal extends RefusalReason {
  readonly type: 'refusal';
}

/** Replaces `hello` on a WebSocket connection from a client. Peer ports reject it. */
export interface ClientHello {
  readonly type: 'client-hello';
  /** The highest `CallFrames` version that the client supports. */
  readonly frames: number;
  /** Used in logs. */
  readonly name: string;
}

/** The response to `client-hello`. */
export interface Welcome {
  readonly type: 'welcome';
  /** The negotiated `CallFrames` version, which is the lower of the two. */
  readonly frames: number;
  /** The maximum number of concurrent calls. */
  readonly callsMax: number;
  /** The server's release version. */
  readonly version: string;
}

/** The versions of call framing, which the handshake negotiates. */
export const CallFrames = {
  /** `open`, `data`, `half-close` and `end`. */
  PLAIN: 1,
  /** Adds `head`, `unary` and `answer`. */
  UNARY: 2,
} as const;

/** In [1, 2^32 - 1]. Chosen by the caller and unique among its open calls. */
export type CallId = number;

export interface OpenFrame {
  readonly type: 'open';
  readonly callId: CallId;
  readonly method: string;
  readonly metadata: Metadata;
  /** The remaining time in whole milliseconds, or null for no deadline. */
  readonly timeoutMs: number | null;
}

/**
 * A fragment of a request or response message, which may be empty. `last` completes the message.
 */
export interface DataFrame {
  readonly type: 'data';
  readonly callId: CallId;
  /** At most LINK_FRAGMENT_BYTES_MAX bytes. After decoding, a view of the input. */
  readonly fragment: Uint8Array;
  readonly last: boolean;
}

/**
 * Announces the size of the response whose `data` frames follow, so that a gateway can forward it
 * without collecting it. Sent only on links of version 3 or later.
 */
export interface LengthFrame {
  readonly type: 'length';
  readonly callId: CallId;
  readonly bytes: number;
}

/** The caller will send no more messages. */
export interface HalfCloseFrame {
  readonly type: 'half-close';
  readonly callId: CallId;
}

export interface CancelFrame {
  readonly type: 'cancel';
  readonly callId: CallId;
}

/** The server's final frame of a call. Only an error may follow an incomplete message. */
export interface EndFrame {
  readonly type: 'end';
  readonly callId: CallId;
  readonly status: StatusCode;
  readonly message: string;
}

/**
 * Stores a method and metadata at an index below `HEADER_TABLE_ENTRIES_MAX`, so that later calls can refer
 * to them. Replaces the previous entry at that index.
 */
export interface HeadersFrame {
  readonly type: 'head';
  readonly headersIndex: number;
  readonly method: string;
  readonly metadata: Metadata;
}

/** A complete call with one small message. Equivalent to `open`, `data` and `half-close`. */
export interface UnaryFrame {
  readonly type: 'unary';
  readonly callId: CallId;
  /** The index of a previously sent `head` frame. */
  readonly headersIndex: number;
  /** The remaining time in whole milliseconds, or null for no deadline. */
  readonly timeoutMs: number | null;
  /** Null unless the call is a write in a session. */
  readonly writeSequence: WriteSequence | null;
  /** At most LINK_UNARY_BYTES_MAX bytes. After decoding, a view of the input. */
  readonly message: Uint8Array;
}

/** A small response that completes a call with status OK. */
export interface ResponseFrame {
  readonly type: 'answer';
  readonly callId: CallId;
  /** At most LINK_UNARY_BYTES_MAX bytes. After decoding, a view of the input. */
  readonly message: Uint8Array;
}

/** Flow control: the receiver has consumed `bytes`, and the sender may send that many more. */
export interface CreditFrame {
  readonly type: 'credit';
  readonly callId: CallId;
  /** In [1, 2^31 - 1]. */
  readonly bytes: number;
}

/** The peer replies with a pong that has the same token. */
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

/** Sent by a member when a link opens and whenever the membership or the leader changes. */
export interface MembersFrame {
  readonly type: 'members';
  readonly term: Term;
  /** The leader according to the sender, or 0n if there is none. */
  readonly leaderId: bigint;
  /**
   * The last entry that the sender had applied, which orders the lists of different members.
   */
  readonly appliedTerm: Term;
  readonly appliedIndex: Index;
  readonly members: readonly LinkMember[];
  /**
   * Higher for each later recovery, and 0 for a cluster that was never recovered.
   */
  readonly recoveryStamp?: number | undefined;
  /** As of `appliedIndex`. */
  readonly isAuthEnabled?: boolean | undefined;
  /** Absent if unchanged since the link's last report. */
  readonly priorities?: PriorityTable | undefined;
  /** All revoked certificates. Present only if they have changed since the last frame. */
  readonly revocations?: Revocations | undefined;
  /** The sender's commit delay, in whole milliseconds. Absent means 0. */
  readonly commitDelayMs?: number;
  readonly timeline?: TimelineSummary | undefined;
}

/** Offers a snapshot. The `snapshot-ack` reply selects the first chunk to send. */
export interface SnapshotBeginFrame {
  readonly type: 'snapshot-begin';
  /** Identifies the snapshot, so that a later connection can resume the transfer. */
  readonly snapshotId: bigint;
  /** Whether the chunks hold rows (1) or files (2). The receiver validates it. */
  readonly format: number;
  readonly clusterId: bigint;
  /** The feature number of the state, which the receiver must support. */
  readonly feature: number;
  readonly meta: SnapshotMeta;
}

export interface SnapshotChunkFrame {
  readonly type: 'snapshot-chunk';
  readonly snapshotId: bigint;
  /** The chunk's sequence number, starting at 0. */
  readonly number: number;
  /** The CRC-32C of `data`, which the decoder verifies. */
  readonly crc: number;
  /** At most SNAPSHOT_CHUNK_BYTES_MAX bytes. After decoding, a view of the input. */
  readonly data: Uint8Array;
}

export interface SnapshotEndFrame {
  readonly type: 'snapshot-end';
  readonly snapshotId: bigint;
  readonly chunks: number;
  readonly rows: number;
  /** The total size of all chunks. */
  readonly bytes: number;
  /** The CRC-32C of all chunks in order. */
  readonly crc: number;
}

export type SnapshotAckState = 'receiving' | 'received' | 'refused';

export interface SnapshotAckFrame {
  readonly type: 'snapshot-ack';
  readonly snapshotId: bigint;
  readonly state: SnapshotAckState;
  /** The next chunk to send. The receiver has stored all earlier ones. */
  readonly next: number;
  /** The number of chunks that may be sent before the next acknowledgment. */
  readonly credit: number;
  /** The reason for a refusal. */
  readonly text: string;
}

export type LinkFrame =
  | Hello
  | HelloResponse
  | Refusal
  | OpenFrame
  | DataFrame
  | LengthFrame
  | HalfCloseFrame
  | HeadersFrame
  | UnaryFrame
  | ResponseFrame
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
