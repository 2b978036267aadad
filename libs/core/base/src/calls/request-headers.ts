/** The method, metadata and origin of a call. */
import type { PeerIdentity } from '../ports/tls.js';
import type { TraceSpan } from '../ports/trace.js';
import type { WatchMemory } from './watch-memory.js';

/** Names are lowercase. A `-bin` value holds its raw bytes as a byte string. */
export type Metadata = ReadonlyMap<string, string>;

export const EMPTY_METADATA: Metadata = new Map();

/**
 * Metadata that resumes Maintenance.Snapshot, as `<id>:<offset>`. Clients may send it, so it does
 * not have the internal `conclave-` prefix.
 */
export const BACKUP_POSITION = 'backup-place';

/** Metadata that enables Conclave's API extensions (docs/reference/extensions.md). */
export const ExtensionMetadata = {
  /** For Range, RangeStream and Watch: keys that do not match this pattern are omitted. */
  KEY_GLOB: 'key-glob',
  /** The same, for a pattern that is not ASCII. */
  KEY_GLOB_BIN: 'key-glob-bin',
  /** For Txn: if `true`, a failed transaction reports which comparisons failed. */
  FAILED_COMPARES: 'failed-compares',
  /** For the reads of Auth and Insight: if `true`, the member reads its local state. */
  SERIALIZABLE: 'serializable',
} as const;

/**
 * Metadata of a gateway's watch stream. After a compaction, the member sends progress notifications even
 * to watchers without `progress_notify`, so that the gateway can resume them.
 */
export const RESUMABLE_WATCH = 'conclave-resumable';

/** Marks a gateway's stream of shared watches, which counts as one client. */
export const SHARED_WATCHES = 'conclave-shared';

/** Metadata with which a gateway forwards `RequestHeaders.isUrgent`. */
export const URGENT = 'conclave-urgent';

/** The HTTP request that carried a call, for tracing. */
export interface HttpOrigin {
  readonly method: string;
  /** A fixed route such as `/v3/kv/put`, never a client-supplied path. */
  readonly route: string;
}

/** What a client reports about itself. It is not verified, so it must not affect permissions. */
export interface ClientOrigin {
  /** The scheme and the authority of the request, such as `http://10.0.0.8:2379`. */
  readonly url: string;
  readonly userAgent: string;
}

export interface RequestHeaders {
  /** The gRPC path, such as `/etcdserverpb.KV/Put`. Empty when tracing a plain HTTP request. */
  readonly method: string;
  readonly metadata: Metadata;
  /** The time remaining when the headers were received, or null if there is no deadline. */
  readonly timeoutMs: number | null;
  /** The identity of the connection's other end. */
  readonly peer: PeerIdentity;
  /** The call's span in this process, if it is traced. */
  readonly trace?: TraceSpan;
  /** Absent for gRPC calls and calls over a link. */
  readonly http?: HttpOrigin;
  /** Present for gRPC calls and for etcd's HTTP APIs. */
  readonly client?: ClientOrigin;
  /** A read for a health check or a renewal, which is never queued. Clients cannot set this. */
  readonly isUrgent?: boolean;
  /** Set for a client's stream in this process. */
  readonly watchMemory?: WatchMemory;
}

/**
 * Metadata of a RangeStream that a gateway can resume on another member. The member then reports
 * the read revision in the first message; clients normally receive it in the last.
 */
export const RESUMABLE = 'conclave-resumable';

/** Removes the port from a client's address. */
export function hostOf(address: string): string {
  return address.replace(/:\d+$/, '');
}
