/**
 * The queues of the locks and elections for which calls are waiting on this member. All waiters of a
 * queue share one read and one watch. Otherwise each would scan the queue to find its predecessor,
 * which is quadratic in the length of the queue.
 */
import { type ByteString, DeadlineHeap, type HeapItem, toByteString } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import type { WatchPermissions } from '@conclave/watch';
import { EventType, type KeyValue, RangeRequest, RangeResponse } from '@conclave/wire';
import type { ApiErrorCode } from '../error-table.js';
import { type WatchHost, prefixRange, watchFrom } from './internal-watch.js';

/** The caller of `wait` checks the permissions of each waiter. */
const UNRESTRICTED: WatchPermissions = { checkCreate: () => null, checkExisting: () => null };

type WaitDone = (error: ApiErrorCode | null) => void;

interface Waiter extends HeapItem {
  readonly done: WaitDone;
}

/** Both heaps are ordered by create revision, which takes the place of the deadline. */
interface Queue {
  readonly prefix: ByteString;
  readonly waiters: DeadlineHeap<Waiter>;
  readonly order: DeadlineHeap<HeapItem>;
  readonly keys: Map<ByteString, HeapItem>;
  /** `keys` reflects all changes before this revision, and at least one in it. */
  revision: number;
  stopWatch: Cancel | null;
}

export class LockQueues {
  readonly #host: WatchHost;
  readonly #queues = new Map<ByteString, Queue>();
  #nextId = 0n;

  constructor(host: WatchHost) {
    this.#host = host;
  }

  /**
   * Waits until no key under `prefix` has a lower create revision than `own`, at which a key under
   * `prefix` must have been created. Such a key cannot reappear, so local state is sufficient.
   */
  wait(prefix: ByteString, own: number, done: WaitDone): Cancel {
    const existing = this.#queues.get(prefix);
    const queue: Queue = existing ?? {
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

  #read(queue: Queue): void {
    const range = prefixRange(queue.prefix);
    const request = RangeRequest.create({ ...range, keysOnly: true });
    this.#host.replica.machine.store.range(request, (result) => {
      if (!result.ok) return void this.#wake(queue, result.code);
      queue.keys.clear();
      queue.order.clear();
      for (const kv of RangeResponse.decode(result.body).kvs) this.#update(queue, kv, false);
      queue.revision = result.revision;
      if (!this.#wake(queue, null)) return;
      const next = result.revision + 1;
      queue.stopWatch = watchFrom(this.#host, UNRESTRICTED, range, next, (response) => {
        if (response.canceled) {
          this.#host.ports.scheduler.yieldTo(() => this.#read(queue));
          return false;
        }
        for (const { type, kv } of response.events) {
          if (kv === null) continue;
          this.#update(queue, kv, type === EventType.DELETE);
          queue.revision = kv.modRevision;
        }
        return this.#wake(queue, null);
      });
    });
  }

  #update({ keys, order }: Queue, kv: KeyValue, isDeleted: boolean): void {
    const key = toByteString(kv.key);
    const item = keys.get(key) ?? { id: this.#nextId++, dueMs: 0, slot: -1 };
    if (isDeleted) {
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
  #wake(queue: Queue, error: ApiErrorCode | null): boolean {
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
