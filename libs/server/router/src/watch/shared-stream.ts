/**
 * One stream of watches at a member for all clients who come with the same credentials: who may
 * watch what is the member's to say, and one user's yes is not another's. Below is a `WatchCall`
 * like that of any client, so a lost member, compactions and progress are its business.
 *
 * Open while it has a shared watch.
 */
import {
  type RequestHeaders,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  assert,
  peerAt,
  toByteString,
} from '@conclave/base';
import { WatchCreateRequest } from '@conclave/wire';
import { SharedEvents } from './shared-events.js';
import type { SharedSide } from './shared-side.js';
import { SharedWatch } from './shared-watch.js';
import {
  type WatchResponseHead,
  cancelRequest,
  createRequest,
  progressRequest,
  readWatchResponse,
} from './watch-messages.js';
import type { WatchShares } from './watch-shares.js';
import type { Watcher } from './watcher.js';

/** What a response has besides header and events: the watcher's id, and that it is a fragment. */
const OWN_BYTES_MAX = 13;

export class SharedStream implements ServerCall {
  readonly headers: RequestHeaders;
  readonly shares: WatchShares;
  /** Made of the credentials. */
  readonly name: string;
  /** By range and what else a member must know; those that somebody is interested in. */
  readonly #named = new Map<string, SharedWatch>();
  readonly #running = new Map<number, SharedWatch>();
  /** Those that wait for an answer about progress. */
  readonly #asking = new Set<SharedSide>();
  #call: ServerCallEvents | null = null;
  #nextId = 1;
  /** Ids of creates that are not answered. */
  readonly #creating = new Set<number>();
  /** Clients' streams that may come here. Owned by `WatchShares`. */
  users = 0;

  constructor(shares: WatchShares, name: string, metadata: Metadata) {
    this.shares = shares;
    this.name = name;
    const method = '/etcdserverpb.Watch/Watch';
    this.headers = { method, metadata, timeoutMs: null, peer: peerAt('router') };
  }

  get fragmentBytesMax(): number {
    return this.shares.options.fragmentBytesMax - OWN_BYTES_MAX;
  }

  // ---- for the clients' streams

  /** The watch that can feed a watcher created so: one with previous values can feed all. */
  watchOf(create: WatchCreateRequest): SharedWatch {
    const name = nameOf(create);
    const full = this.#named.get(`full ${name}`);
    if (full !== undefined) return full;
    const plain = this.#named.get(name);
    if (plain !== undefined && !create.prevKv) return plain;
    const watch = new SharedWatch(create.prevKv ? `full ${name}` : name, create.prevKv);
    this.#named.set(watch.name, watch);
    if (plain !== undefined) plain.full = watch;
    return watch;
  }

  /** Asks a member for it, from where `first` is. */
  begin(watch: SharedWatch, first: Watcher): void {
    const id = this.#nextId++;
    // Members tell no progress below the begin of a watch: one that is up to date must have begun.
    const start = Math.max(1, first.next - 1);
    watch.begin(id, start);
    this.#running.set(id, watch);
    const { key, rangeEnd, progressNotify, filters } = WatchCreateRequest.decode(first.create);
    const create = WatchCreateRequest.create({
      key,
      rangeEnd,
      progressNotify,
      filters: progressNotify ? filters : [],
      prevKv: watch.hasPrevious,
    });
    this.#call ??= this.shares.open(this);
    this.#creating.add(id);
    this.#call.message(createRequest(WatchCreateRequest.encode(create), id, start));
  }

  /** Nobody is interested any more. */
  leave(watch: SharedWatch): void {
    if (this.#named.get(watch.name) === watch) this.#named.delete(watch.name);
    if (this.#running.delete(watch.id)) this.#call?.message(cancelRequest(watch.id));
    if (this.#running.size > 0) return;
    const call = this.#call;
    this.#call = null;
    this.#creating.clear();
    call?.cancelled();
  }

  askProgress(side: SharedSide): void {
    this.#asking.add(side);
    this.#call?.message(progressRequest());
  }

  stopAsking(side: SharedSide): void {
    this.#asking.delete(side);
  }

  /** What came has been handed on: more may come. */
  resume(): void {
    this.#call?.drained();
  }

  // ---- for the stream at the member

  send(bytes: Uint8Array): boolean {
    const head = readWatchResponse(bytes);
    assert(head !== null, 'a response was read before it came here');
    if (head.created && head.canceled) this.#refused();
    else if (head.created) {
      this.#creating.delete(head.watchId);
      const watch = this.#running.get(head.watchId);
      if (watch !== undefined) watch.isCreated = true;
    } else if (head.canceled) {
      // A compaction concerns those alone who are as far behind.
      this.#over(head.watchId, head.compactRevision > 0 ? null : bytes);
    } else if (head.events > 0) this.#events(bytes, head);
    else this.#progress(bytes, head);
    return !this.shares.holds(this);
  }

  /** It does not say which: none that waits for an answer is relied on. */
  #refused(): void {
    const ids = [...this.#creating];
    this.#creating.clear();
    for (const id of ids) {
      this.#call?.message(cancelRequest(id));
      const watch = this.#running.get(id);
      if (watch !== undefined) watch.isRefused = true;
      this.#over(id);
    }
  }

  #events(bytes: Uint8Array, head: WatchResponseHead): void {
    const watch = this.#running.get(head.watchId);
    if (watch !== undefined) this.shares.add(watch, new SharedEvents(bytes, head));
  }

  #progress(bytes: Uint8Array, head: WatchResponseHead): void {
    const watch = this.#running.get(head.watchId);
    if (watch !== undefined) {
      for (const { side } of watch.listeners) side.notify(watch, bytes, head);
      return;
    }
    const asking = [...this.#asking];
    this.#asking.clear();
    for (const side of asking) side.progress(bytes, head);
  }

  #over(id: number, lastWord: Uint8Array | null = null): void {
    const watch = this.#running.get(id);
    if (watch === undefined) return;
    this.#running.delete(id);
    watch.isOver = true;
    watch.lastWord = lastWord;
    if (this.#named.get(watch.name) === watch) this.#named.delete(watch.name);
    for (const { side } of watch.listeners) this.shares.queue(side);
    this.shares.work();
  }

  /** There is no member, or another store; the clients' own streams will find out as well. */
  end(): void {
    this.#call = null;
    this.#creating.clear();
    for (const id of [...this.#running.keys()]) this.#over(id);
  }

  /** A stream takes any number of creates. */
  pauseInput(): void {}

  resumeInput(): void {}
}

/** Callers who want the same of a member have the same name for it. */
function nameOf({ key, rangeEnd, filters, progressNotify }: WatchCreateRequest): string {
  const range = `${key.length}:${toByteString(key)}${toByteString(rangeEnd)}`;
  // Whether a watcher has had nothing for a while depends on what it leaves out.
  return progressNotify ? `${[...filters].sort().join()}!${range}` : range;
}
