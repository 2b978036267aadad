/**
 * The watch of one stream, or of equal waits. It is an ordinary Watch call, so a gateway shares it with equal
 * watches, resumes it on another member, and keeps a slow subscriber from delaying the others.
 */
import { type ChunkedMessage, Status, unreachable } from '@conclave/base';
import { LocalCall } from '@conclave/sockets';
import { KvService, WatchCreateRequest, WatchRequest, WatchService } from '@conclave/wire';
import type { ApiCaller } from './api-caller.js';
import { type ApiError, callError } from './api-error.js';
import { type Cursor, type EventEncoder, positionEvent } from './event-encoder.js';
import type { Exchange, ExchangeListener } from './exchange.js';
import { type KeySelection, type Position, positionOf, revisionOf } from './key-selection.js';

/** The part of a request that a watch uses. */
export interface WatchingRequest {
  readonly caller: ApiCaller;
  readonly exchange: Exchange;
  readonly encoder: EventEncoder;
}

/** Returns null if the client must read the state again, because its ID is not from this timeline. */
export async function resumePosition(
  { caller }: WatchingRequest,
  selection: KeySelection,
  eventId: string,
): Promise<Position | null> {
  if (revisionOf(eventId) === null) return null;
  const response = await caller.call(KvService.range, { key: selection.key, countOnly: true });
  return selection.resume(eventId, positionOf(response));
}

/** Sends the changes after `from`. Resolves if the state must be sent again, or the exchange stops. */
export function streamChanges(
  request: WatchingRequest,
  selection: KeySelection,
  from: Position,
): Promise<void> {
  const { exchange } = request;
  const watch = new SelectionWatch(request, selection, from, true);
  exchange.listen(watch);
  return watch.run().finally(() => exchange.listen(null));
}

export class SelectionWatch implements ExchangeListener {
  readonly #request: WatchingRequest;
  readonly #selection: KeySelection;
  /** If false, the first change ends the watch. */
  readonly #isStream: boolean;
  readonly #call: LocalCall;
  #cursor: Cursor;
  /** Null unless the watch is running. */
  #settle: ((error: ApiError | null) => void) | null = null;

  constructor(
    request: WatchingRequest,
    selection: KeySelection,
    position: Position,
    isStream: boolean,
  ) {
    this.#request = request;
    this.#selection = selection;
    this.#isStream = isStream;
    this.#cursor = { position, partialRevision: 0, partialEvents: 0 };
    // Otherwise a server that is cut off from the leader would keep sending heartbeats.
    const identity = request.caller.identityWith('hasleader', 'true');
    const headers = { method: WatchService.watch.path, timeoutMs: null, ...identity };
    const send = (message: Uint8Array | ChunkedMessage): boolean => this.#onResponse(message);
    this.#call = new LocalCall(headers, {
      send,
      sendChunked: send,
      end: (code, text) =>
        this.#finish(callError(code === Status.OK ? Status.UNAVAILABLE : code, text)),
    });
  }

  run(): Promise<void> {
    const { caller, exchange } = this.#request;
    return new Promise((resolve, reject) => {
      if (exchange.isStopped) return resolve();
      const settle = (error: unknown): void => (error === null ? resolve() : reject(error));
      this.#settle = settle;
      const createRequest = WatchCreateRequest.create({
        key: this.#selection.key,
        rangeEnd: this.#selection.rangeEnd,
        startRevision: this.#cursor.position.revision + 1,
        progressNotify: true,
        fragment: true,
      });
      this.#call.start(
        caller.handlerOf(WatchService.watch),
        WatchRequest.encode({ requestUnion: { $case: 'createRequest', createRequest } }),
      );
    });
  }

  #finish(error: ApiError | null): void {
    if (this.#settle === null) return;
    this.#settle(error);
    this.#settle = null;
    // The handler may be in the middle of a delivery.
    queueMicrotask(() => this.#call.cancel());
  }

  // Called by the exchange

  stop(): void {
    this.#finish(null);
  }

  drained(): void {
    this.#call.events?.drained();
  }

  idle(): void {
    if (this.#settle === null) return;
    const heartbeat = positionEvent('heartbeat', this.#selection, this.#cursor.position);
    this.#request.exchange.send(Buffer.from(heartbeat));
  }

  // Called by the handler

  #onResponse(message: Uint8Array | ChunkedMessage): boolean {
    if (this.#settle === null) return true;
    const { exchange, encoder } = this.#request;
    const update = encoder.encode(this.#selection, this.#cursor, message);
    switch (update.type) {
      case 'changes':
        this.#cursor = update.cursor;
        if (this.#isStream) return exchange.send(update.events);
        this.#finish(null);
        return true;
      case 'progress':
        this.#cursor = update.cursor;
        return true;
      case 'restart':
      case 'failure':
        this.#finish(update.type === 'failure' ? update.error : null);
        return true;
      default:
        return unreachable(update);
    }
  }
}
