/**
 * Calls of the feed to the store, in memory: single questions, and the watch. Behind the handler stands
 * a member's api or a gateway's router.
 */
import {
  type ByteString,
  type CallHandler,
  EMPTY_BYTES,
  AS_ROOT,
  fromByteString,
  peerAt,
  type ServerCall,
  type ServerCallEvents,
  toByteString,
} from '@conclave/base';
import { callOnce } from '@conclave/sockets';
import { EventType, WatchCreateRequest, WatchRequest, WatchResponse } from '@conclave/wire';
import type { StoreCallback } from './claim.js';
import type { FeedChange } from './message.js';

const WATCH = '/etcdserverpb.Watch/Watch';
const PEER = peerAt('feed');

/** Asks once; `done` comes exactly once. */
export function callStore(
  handler: CallHandler,
  method: string,
  request: Uint8Array,
  timeoutMs: number,
  done: StoreCallback,
): void {
  callOnce(handler, method, request, timeoutMs, done, { metadata: AS_ROOT, peer: PEER });
}

export interface WatchSink {
  /** False: no more until `resume`. */
  changes(changes: readonly FeedChange[], isFragment: boolean, storeRevision: number): boolean;
  progress(revision: number): void;
  compacted(compactRevision: number): void;
  /** The stream ended; nothing follows. */
  ended(text: string): void;
}

/** One watch of all keys in [lo, hi). */
export class StoreWatch implements ServerCall {
  readonly headers: ServerCall['headers'];
  readonly #sink: WatchSink;
  readonly #handler: CallHandler;
  readonly #create: Uint8Array;
  #events: ServerCallEvents | null = null;
  #ended = false;

  constructor(
    handler: CallHandler,
    range: { readonly lo: ByteString; readonly hi: ByteString },
    startRevision: number,
    sink: WatchSink,
  ) {
    this.headers = { method: WATCH, metadata: AS_ROOT, timeoutMs: null, peer: PEER };
    this.#sink = sink;
    this.#handler = handler;
    const createRequest: WatchCreateRequest = {
      ...WatchCreateRequest.create(),
      key: fromByteString(range.lo),
      rangeEnd: fromByteString(range.hi),
      startRevision,
      progressNotify: true,
      fragment: true,
    };
    this.#create = WatchRequest.encode({
      requestUnion: { $case: 'createRequest', createRequest },
    });
  }

  /** Opens it; the sink may be called before this returns. */
  start(): void {
    this.#events = this.#handler.open(this);
    if (!this.#ended) this.#events.message(this.#create);
  }

  /** Asks how far the watch is; the answer comes by `progress`, if the watch is not behind. */
  requestProgress(): void {
    if (this.#ended) return;
    const progressRequest = {};
    this.#events?.message(
      WatchRequest.encode({ requestUnion: { $case: 'progressRequest', progressRequest } }),
    );
  }

  resume(): void {
    if (!this.#ended) this.#events?.drained();
  }

  /** Ends it; the sink hears nothing more. */
  close(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#events?.cancelled();
  }

  // ---- what the store calls

  send(message: Uint8Array): boolean {
    if (this.#ended) return true;
    const response = WatchResponse.decode(message);
    if (response.canceled) {
      const { compactRevision, cancelReason } = response;
      if (compactRevision > 0) this.#sink.compacted(compactRevision);
      else this.#fail(`the watch was rejected: ${cancelReason}`);
      return true;
    }
    if (response.created) return true;
    const revision = response.header?.revision ?? 0;
    if (response.events.length === 0 && !response.fragment) {
      this.#sink.progress(revision);
      return true;
    }
    return this.#sink.changes(changesOf(response), response.fragment, revision);
  }

  end(_code: number, message: string): void {
    this.#fail(`the watch ended: ${message}`);
  }

  #fail(text: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#sink.ended(text);
  }

  pauseInput(): void {}

  resumeInput(): void {}
}

function changesOf(response: WatchResponse): FeedChange[] {
  const changes: FeedChange[] = [];
  for (const { type, kv } of response.events) {
    if (kv === null) continue;
    const isDelete = type === EventType.DELETE;
    changes.push({
      type: isDelete ? 'delete' : 'put',
      key: toByteString(kv.key),
      value: isDelete ? EMPTY_BYTES : kv.value,
      revision: kv.modRevision,
      createRevision: kv.createRevision,
      version: kv.version,
      lease: kv.lease,
    });
  }
  return changes;
}
