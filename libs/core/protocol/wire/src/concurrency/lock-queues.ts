/**
 * The queues of the locks and elections for which calls are waiting in this process. All waiters of a
 * queue share one read and one watch. Otherwise each would scan the queue to find its predecessor,
 * which is quadratic in the length of the queue.
 */
import { type ByteString, DeadlineHeap, type HeapItem, toByteString } from '@conclave/base';
import {
  EventType,
  type KeyValue,
  RangeRequest,
  type RangeResponse,
  type WatchResponse,
} from '../generated/index.js';
import { prefixRange } from './queue-requests.js';
import { isWaiter } from './waiters.js';

type Cancel = () => void;

/** Where the queues come from. It may lag behind the store. A failure ends all waits for the queue. */
export interface LockQueueSource<Failure> {
  read(
    request: RangeRequest,
    done: (response: RangeResponse, revision: number) => void,
    failed: (failure: Failure) => void,
  ): void;
  /** `visit` returns false to stop. After a response with `canceled`, the queue is read again. */
  watch(
    range: Pick<RangeRequest, 'key' | 'rangeEnd'>,
    startRevision: number,
    visit: (response: WatchResponse) => boolean,
    failed: (failure: Failure) => void,
  ): Cancel;
}

interface Waiter<Failure> extends HeapItem {
  readonly done: (failure: Failure | null) => void;
}

/** Both heaps are ordered by create revision, which takes the place of the deadline. */
interface Queue<Failure> {
  readonly prefix: ByteString;
  readonly waiters: DeadlineHeap<Waiter<Failure>>;
  readonly order: DeadlineHeap<HeapItem>;
  readonly keys: Map<ByteString, HeapItem>;
  /** `keys` reflects all changes before this revision, and at least one in it. */
  revision: number;
  stopWatch: Cancel | null;
}

export class LockQueues<Failure> {
  readonly #source: LockQueueSource<Failure>;
  readonly #queues = new Map<ByteString, Queue<Failure>>();
  #nextId = 0n;

  constructor(source: LockQueueSource<Failure>) {
    this.#source = source;
  }

  /**
   * Waits until no waiter under `prefix` has a lower create revision than `own`, at which a key under
   * `prefix` must have been created. Such a key cannot reappear, so stale state is sufficient.
   */
  wait(prefix: ByteString, own: number, done: Waiter<Failure>['done']): Cancel {
    const existing = this.#queues.get(prefix);
    const queue: Queue<Failure> = existing ?? {
      prefix,
      waiters: new DeadlineHeap(),
      order: new DeadlineHeap(),
      keys: new Map(),
      revision: 0,
      stopWatch: null,
    };
    this.#queues.set(prefix, queue);
    const waiter = { id: this.#nextId++, dueMs: 0, slot: -1, done };
    queue.waiters.schedule(waiter, own);
    if (existing === undefined) this.#read(queue);
    else this.#wake(queue, null);
    return () => {
      queue.waiters.remove(waiter);
      this.#wake(queue, null);
    };
  }

  #read(queue: Queue<Failure>): void {
    const range = prefixRange(queue.prefix);
    const request = RangeRequest.create({ ...range, keysOnly: true });
    const failed = (failure: Failure): void => void this.#wake(queue, failure);
    const loaded = ({ kvs }: RangeResponse, revision: number): void => {
      queue.keys.clear();
      queue.order.clear();
      for (const kv of kvs) this.#update(queue, kv, false);
      queue.revision = revision;
      if (!this.#wake(queue, null)) return;
      const visit = (response: WatchResponse): boolean => this.#visit(queue, response);
      queue.stopWatch = this.#source.watch(range, revision + 1, visit, failed);
    };
    this.#source.read(request, loaded, failed);
  }

  #visit(queue: Queue<Failure>, response: WatchResponse): boolean {
    if (response.canceled) {
      this.#read(queue);
      return false;
    }
    for (const { type, kv } of response.events) {
      if (kv === null) continue;
      this.#update(queue, kv, type === EventType.DELETE);
      queue.revision = kv.modRevision;
    }
    return this.#wake(queue, null);
  }

  #update({ prefix, keys, order }: Queue<Failure>, kv: KeyValue, isDeleted: boolean): void {
    const key = toByteString(kv.key);
    const item = keys.get(key) ?? { id: this.#nextId++, dueMs: 0, slot: -1 };
    if (isDeleted || !isWaiter(prefix, kv)) {
      keys.delete(key);
      order.remove(item);
    } else {
      keys.set(key, item);
      order.schedule(item, kv.createRevision);
    }
  }

  /**
   * Completes the waiters whose turn has come, or all of them after an error. Returns false if none
   * is left, which closes the queue.
   */
  #wake(queue: Queue<Failure>, error: Failure | null): boolean {
    const { prefix, waiters, order, revision } = queue;
    const last = error === null ? Math.min(revision, order.peek()?.dueMs ?? revision) : Infinity;
    for (let next = waiters.peek(); next !== undefined; next = waiters.peek()) {
      if (next.dueMs > last) return true;
      waiters.remove(next);
      next.done(error);
    }
    if (this.#queues.get(prefix) === queue) this.#queues.delete(prefix);
    queue.stopWatch?.();
    return false;
  }
}
