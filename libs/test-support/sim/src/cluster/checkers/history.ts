/**
 * The two records that checkers compare: what clients observed and what the store committed. They
 * do not depend on the simulator, so histories of real processes can be checked too.
 */
import type { ByteString } from '@conclave/base';
import type { KeyValue, WatchCreateRequest, WatchResponse } from '@conclave/wire';

/**
 * How a call ended for its client. A `refused` call had no effect and never will. An `unknown` call
 * may have taken effect, or may do so later.
 */
export type Outcome =
  | { readonly type: 'ok'; readonly response: Uint8Array }
  | { readonly type: 'refused'; readonly code: number; readonly message: string }
  | { readonly type: 'unknown'; readonly code: number; readonly message: string };

export interface Operation {
  readonly id: number;
  readonly client: string;
  /** The server process that received the call, if known. It changes at every restart. */
  readonly serverProcess?: string;
  /** Full gRPC path. */
  readonly method: string;
  readonly request: Uint8Array;
  /** A stamp in the total order of all calls and returns. */
  readonly call: number;
  /** The stamp of the return, or Infinity if the outcome is unknown. */
  readonly ret: number;
  readonly outcome: Outcome;
  /** The stamp at which the server itself reported an unknown outcome, if it did. */
  readonly reportedAt?: number;
}

export interface CommittedEvent {
  readonly type: 'put' | 'delete';
  readonly key: ByteString;
  /** For a delete, only the key and mod_revision are set. */
  readonly kv: KeyValue;
}

/** One revision of the store, as the server applied it. */
export interface Commit {
  readonly revision: number;
  readonly events: readonly CommittedEvent[];
  /** Whether the server made the change itself, for a lease expiry, a revocation or a lock. */
  readonly isInternal: boolean;
}

export interface Compaction {
  readonly revision: number;
  /** The stamp at which the first member applied it. */
  readonly at: number;
}

/** The history of a run. `commits` holds revisions 2, 3, ... without gaps. */
export interface History {
  readonly operations: readonly Operation[];
  readonly commits: readonly Commit[];
  readonly compactions: readonly Compaction[];
}

/** One watcher as its client observed it. Responses are in order; fragments are not reassembled. */
export interface WatchRecord {
  readonly name: string;
  readonly create: WatchCreateRequest;
  /** The revision of the `created` response, or 0 if it never arrived. */
  createdRevision: number;
  readonly responses: WatchResponse[];
  /**
   * `open`: active at the end of the run. `canceled`: ended by the server. `lost`: its stream
   * ended.
   */
  state: 'open' | 'canceled' | 'lost';
}

/** A violation that a checker found. `rule` is the ID of the invariant or check. */
export interface Finding {
  readonly rule: string;
  readonly text: string;
}
