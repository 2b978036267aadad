/**
 * The feed's in-process calls to the store. The handler is a member's API or a gateway's router.
 */
import {
  type ByteString,
  type CallHandler,
  EMPTY_BYTES,
  AS_ROOT,
  fromByteString,
  peerAt,
  toByteString,
} from '@conclave/base';
import { LocalCall, callOnce } from '@conclave/sockets';
import {
  EventType,
  type KeyValue,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '@conclave/wire';
import type { StoreCallback } from './claim.js';
import type { FeedChange } from './message.js';

const WATCH = '/etcdserverpb.Watch/Watch';
const PEER = peerAt('feed');

/** Makes one call as root, and calls `done` exactly once. */
export function callStore(
  handler: CallHandler,
  method: string,
  request: Uint8Array,
  timeoutMs: number,
  done: StoreCallback,
): void {
  callOnce(handler, method, request, timeoutMs, done, {
    metadata: AS_ROOT,
    peer: PEER,
    isUrgent: true,
  });
}

export interface WatchSink {
  /** Returns false to pause the watch until `resume`. */
  changes(changes: readonly FeedChange[], isFragment: boolean): boolean;
  progress(revision: number): void;
  compacted(compactRevision: number): void;
  /** The watch has ended. No other call follows. */
  end(why: 'watch', text: string): void;
}

export interface KeyRange {
  readonly lo: ByteString;
  readonly hi: ByteString;
}

/** A watch on the keys in [lo, hi). */
export class StoreWatch {
  readonly #sink: WatchSink;
  readonly #handler: CallHandler;
  readonly #create: Uint8Array;
  readonly #call: LocalCall;
  #ended = false;

  constructor(handler: CallHandler, range: KeyRange, startRevision: number, sink: WatchSink) {
    const headers = { method: WATCH, metadata: AS_ROOT, timeoutMs: null, peer: PEER };
    this.#call = new LocalCall(headers, {
      send: (message) => this.#onResponse(message),
      end: (_code, message) => this.#fail(`the watch ended: ${message}`),
    });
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

  /** The sink may be called before this returns. */
  start(): void {
    this.#call.start(this.#handler, this.#create);
  }

  /** Requests a progress notification, which arrives only if the watch has caught up. */
  requestProgress(): void {
    if (this.#ended) return;
    const progressRequest = {};
    this.#call.events?.message(
      WatchRequest.encode({ requestUnion: { $case: 'progressRequest', progressRequest } }),
    );
  }

  resume(): void {
    if (!this.#ended) this.#call.events?.drained();
  }

  /** Cancels the watch without notifying the sink. */
  close(): void {
    this.#ended = true;
    this.#call.cancel();
  }

  #onResponse(message: Uint8Array): boolean {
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
    return this.#sink.changes(changesOf(response), response.fragment);
  }

  #fail(text: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#sink.end('watch', text);
  }
}

function changesOf(response: WatchResponse): FeedChange[] {
  const changes: FeedChange[] = [];
  for (const { type, kv } of response.events) {
    if (kv !== null) changes.push(changeOf(type === EventType.DELETE ? 'delete' : 'put', kv));
  }
  return changes;
}

export function changeOf(type: FeedChange['type'], kv: KeyValue): FeedChange {
  return {
    type,
    key: toByteString(kv.key),
    value: type === 'delete' ? EMPTY_BYTES : kv.value,
    revision: kv.modRevision,
    createRevision: kv.createRevision,
    version: kv.version,
    lease: kv.lease,
  };
}
