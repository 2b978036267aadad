/**
 * One Watch RPC to one server, shared by any number of watchers. It reports every failure to the hub,
 * which decides whether to resume the affected watchers on another stream.
 *
 * Only the `created` response determines a watcher's id. etcd and Conclave use the id in the request and
 * respond in request order. `etcd grpc-proxy` does neither: it assigns ids from 0 and responds in any
 * order. So create requests are sent one at a time until the server has returned a requested id, and are
 * pipelined from then on. Either way, a `created` response belongs to the oldest request in flight.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  EMPTY_METADATA,
  Fifo,
  type Metadata,
  Status,
  type StatusCode,
} from '@conclave/base';
import { WatchRequest, WatchResponse, WatchService } from '@conclave/wire';
import type { Caller } from '../calls/caller.js';
import type { MonitoredStream } from '../calls/liveness.js';
import type { ClientError } from '../client-error.js';
import type { Watcher } from './watcher.js';

export interface WatchStreamEvents {
  /** The server rejected or canceled the watcher, which has been removed from the stream. */
  rejected(stream: WatchStream, watcher: Watcher, response: WatchResponse): void;
  /** The stream ended while `watchers` were still on it. */
  lost(
    stream: WatchStream,
    status: StatusCode,
    message: string,
    watchers: readonly Watcher[],
  ): void;
  /** The application's settings or callbacks threw, so no endpoint can open the stream. */
  openFailed(stream: WatchStream, error: unknown, watchers: readonly Watcher[]): void;
  /** The client could not obtain an authentication token. */
  loginFailed(stream: WatchStream, error: unknown, watchers: readonly Watcher[]): void;
}

/** A watcher's membership in this stream. */
interface Subscription {
  readonly watcher: Watcher;
  readonly requestedId: number;
  /** The id that the server assigned; null until the `created` response arrives. */
  id: number | null;
}

/** Makes a member end the stream when it has no leader, instead of keeping it open without events. */
const REQUIRE_LEADER: Metadata = new Map([['hasleader', 'true']]);

/** The watch id in the response to a progress request, which covers the whole stream. */
const ALL_WATCHERS = -1;

export class WatchStream implements ClientCallEvents, MonitoredStream {
  readonly #caller: Caller;
  readonly #events: WatchStreamEvents;
  readonly #metadata: Metadata;
  readonly #subscriptions = new Map<Watcher, Subscription>();
  readonly #watchersById = new Map<number, Watcher>();
  /** Subscriptions whose create request has not been sent, oldest first. */
  readonly #unsent = new Set<Subscription>();
  /** Subscriptions that are waiting for a `created` response, including those removed since. */
  readonly #creating = new Fifo<Subscription>();
  readonly #idsToCancel = new Fifo<number>();
  /** Whether the server uses requested ids; null until it has accepted a watcher. */
  #usesRequestedIds: boolean | null = null;
  /** Progress requests that have not been sent. */
  #progressRequests = 0;
  #call: ClientCall | null = null;
  #isFull = false;
  #isOver = false;
  #lastRequestedId = 0;
  /** When the server accepted the first watcher, by `performance.now()`. */
  #establishedAt: number | null = null;
  endpoint = '';
  /** The credentials that the stream was opened with. */
  credentials: Metadata = EMPTY_METADATA;

  /** `metadata` is sent in addition to the client's own. */
  constructor(caller: Caller, events: WatchStreamEvents, metadata: Metadata) {
    this.#caller = caller;
    this.#events = events;
    this.#metadata = metadata;
    caller.idle.retain();
  }

  get isEmpty(): boolean {
    return this.#subscriptions.size === 0;
  }

  get uptimeMs(): number {
    return this.#establishedAt === null ? 0 : performance.now() - this.#establishedAt;
  }

  open(): void {
    if (this.#isOver) return;
    const { credentials, channels } = this.#caller;
    if (credentials.current === null) {
      credentials.ensureLoggedIn().then(
        () => this.open(),
        (error) => {
          if (!this.#isOver) this.#events.loginFailed(this, error, this.#finish());
        },
      );
      return;
    }
    this.credentials = credentials.current;
    this.endpoint = channels.urls[channels.first] as string;
    let call: ClientCall;
    try {
      const metadata = new Map([
        ...this.#caller.metadataOf(this.#metadata),
        ...REQUIRE_LEADER,
        ...this.credentials,
      ]);
      call = channels.get(this.endpoint).open(WatchService.watch.path, metadata, null, this);
    } catch (error) {
      return this.#events.openFailed(this, error, this.#finish());
    }
    if (this.#isOver) return;
    this.#call = call;
    this.#caller.liveness.add(this.endpoint, this);
    this.#flush();
  }

  add(watcher: Watcher): void {
    const subscription = { watcher, requestedId: ++this.#lastRequestedId, id: null };
    this.#subscriptions.set(watcher, subscription);
    this.#unsent.add(subscription);
    this.#flush();
  }

  /** Cancels the watcher. Events that are already in flight are dropped. */
  remove(watcher: Watcher): void {
    const id = this.#forget(watcher);
    if (id === null) return;
    this.#idsToCancel.push(id);
    this.#flush();
  }

  /** Requests a progress notification for a watcher that has this stream to itself. */
  requestProgress(watcher: Watcher): void {
    this.#watchersById.set(ALL_WATCHERS, watcher);
    this.#progressRequests++;
    this.#flush();
  }

  pause(): void {
    this.#call?.pauseInput();
  }

  resume(): void {
    this.#call?.resumeInput();
  }

  close(): void {
    if (this.#isOver) return;
    this.#finish();
    this.#call?.cancel();
  }

  // ---- MonitoredStream

  get isEstablished(): boolean {
    return this.#establishedAt !== null;
  }

  abandon(error: ClientError): void {
    this.ended(Status.UNAVAILABLE, error.message);
    this.#call?.cancel();
  }

  setStalled(error: ClientError | null): void {
    for (const watcher of this.#subscriptions.keys()) watcher.staleness?.set(error);
  }

  // ---- ClientCallEvents

  message(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.#caller.liveness.received(this.endpoint);
    let response: WatchResponse;
    try {
      response = WatchResponse.decode(bytes);
    } catch {
      this.ended(Status.INTERNAL, 'cannot decode a watch response');
      this.#call?.cancel();
      return;
    }
    if (response.created) this.#created(response);
    else this.#dispatch(response);
  }

  ended(status: StatusCode, message: string): void {
    if (this.#isOver) return;
    const watchers = this.#finish();
    if (status !== Status.OK) this.#caller.channels.avoid(this.endpoint);
    this.#events.lost(this, status, message, watchers);
  }

  drained(): void {
    this.#isFull = false;
    this.#flush();
  }

  #created(response: WatchResponse): void {
    const subscription = this.#creating.shift();
    if (subscription === undefined) return;
    const { watcher, requestedId } = subscription;
    const isRemoved = this.#subscriptions.get(watcher) !== subscription;
    if (response.canceled) {
      if (!isRemoved) this.#reject(watcher, response);
    } else {
      this.#usesRequestedIds ??= response.watchId === requestedId;
      this.#establishedAt ??= performance.now();
      this.#caller.lastFailure = null;
      this.#reportConnected();
      if (isRemoved) this.#idsToCancel.push(response.watchId);
      else {
        subscription.id = response.watchId;
        this.#watchersById.set(response.watchId, watcher);
        watcher.created(response.header?.revision ?? 0, response.header?.raftTerm);
      }
    }
    this.#flush();
  }

  /** A stream can outlive the use of its endpoint for requests, which then determine the state. */
  #reportConnected(): void {
    const { channels, state } = this.#caller;
    if (channels.urls[channels.first] === this.endpoint) state.responded(this.endpoint);
  }

  #dispatch(response: WatchResponse): void {
    const watcher = this.#watchersById.get(response.watchId);
    if (watcher === undefined) return;
    if (response.canceled) this.#reject(watcher, response);
    else watcher.receive(response);
  }

  #reject(watcher: Watcher, response: WatchResponse): void {
    this.#forget(watcher);
    this.#events.rejected(this, watcher, response);
  }

  /** Returns the id that the server assigned to the watcher, if it has one yet. */
  #forget(watcher: Watcher): number | null {
    const subscription = this.#subscriptions.get(watcher);
    if (subscription === undefined) return null;
    this.#subscriptions.delete(watcher);
    this.#unsent.delete(subscription);
    if (subscription.id !== null) this.#watchersById.delete(subscription.id);
    return subscription.id;
  }

  #finish(): Watcher[] {
    if (!this.#isOver) this.#caller.idle.release();
    this.#isOver = true;
    this.#caller.liveness.remove(this.endpoint, this);
    const watchers = [...this.#subscriptions.keys()];
    this.#subscriptions.clear();
    this.#watchersById.clear();
    this.#unsent.clear();
    return watchers;
  }

  #flush(): void {
    while (this.#call !== null && !this.#isFull && !this.#isOver) {
      const request = this.#nextRequest();
      if (request === null) return;
      this.#isFull = !this.#call.send(request);
    }
  }

  #nextRequest(): Uint8Array | null {
    const watchId = this.#idsToCancel.shift();
    if (watchId !== undefined) {
      const cancelRequest = { watchId };
      return WatchRequest.encode({ requestUnion: { $case: 'cancelRequest', cancelRequest } });
    }
    if (this.#creating.length > 0 && this.#usesRequestedIds !== true) return null;
    const [subscription] = this.#unsent;
    if (subscription === undefined) return this.#nextProgressRequest();
    this.#unsent.delete(subscription);
    this.#creating.push(subscription);
    return subscription.watcher.request(subscription.requestedId);
  }

  #nextProgressRequest(): Uint8Array | null {
    if (this.#progressRequests === 0) return null;
    this.#progressRequests--;
    return WatchRequest.encode({ requestUnion: { $case: 'progressRequest', progressRequest: {} } });
  }
}
