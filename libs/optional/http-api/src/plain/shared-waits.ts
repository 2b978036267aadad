/**
 * Lets requests wait for a change. Those with the same selection and credentials share one watch, because
 * creating and canceling it costs more than the rest of a long poll.
 */
import type { KeySelection, Position } from './key-selection.js';
import type { PlainLimits } from './plain-limits.js';
import { SelectionWatch, type WatchingRequest } from './selection-watch.js';

interface Waiter {
  resolve(): void;
  reject(error: unknown): void;
}

interface SharedWait {
  readonly name: string;
  /** The watch reports the first change after this. */
  readonly from: Position;
  readonly startMs: number;
  readonly watch: SelectionWatch;
  readonly waiters: Set<Waiter>;
}

/** Reports whether a watch from `start` sees every change after `from`. */
function covers(start: Position, from: Position): boolean {
  const isSameTerm = start.clusterId === from.clusterId && start.raftTerm === from.raftTerm;
  return isSameTerm && start.revision <= from.revision;
}

/** Callers must have logged in. */
export class SharedWaits {
  /** The waits that can be joined. */
  readonly #waits = new Map<string, SharedWait>();
  readonly #limits: PlainLimits;

  constructor(limits: PlainLimits) {
    this.#limits = limits;
  }

  /** Returns the position of an event ID if an equal request has just validated it and its credentials. */
  awaited(request: WatchingRequest, selection: KeySelection, eventId: string): Position | null {
    const wait = this.#waits.get(request.caller.credentials + selection.name);
    if (wait === undefined || performance.now() - wait.startMs >= this.#limits.validatedMs)
      return null;
    return selection.eventId(wait.from) === eventId ? wait.from : null;
  }

  /** Resolves as soon as a selection may differ from its state at `from`, or after `delayMs`. */
  forChange(
    request: WatchingRequest,
    selection: KeySelection,
    from: Position,
    delayMs: number,
  ): Promise<void> {
    const { exchange } = request;
    if (exchange.isStopped) return Promise.resolve();
    const wait = this.#find(request, selection, from);
    let waiter: Waiter;
    let timer: NodeJS.Timeout;
    return new Promise<void>((resolve, reject) => {
      wait.waiters.add((waiter = { resolve, reject }));
      timer = setTimeout(resolve, delayMs);
      exchange.listen({ stop: resolve, drained() {} });
    }).finally(() => {
      clearTimeout(timer);
      exchange.listen(null);
      wait.waiters.delete(waiter);
      if (wait.waiters.size === 0) this.#close(wait);
    });
  }

  #find(request: WatchingRequest, selection: KeySelection, from: Position): SharedWait {
    const name = request.caller.credentials + selection.name;
    const open = this.#waits.get(name);
    if (open !== undefined && covers(open.from, from)) return open;
    const watch = new SelectionWatch(request, selection, from, false);
    const wait = { name, from, startMs: performance.now(), watch, waiters: new Set<Waiter>() };
    this.#waits.set(name, wait);
    watch.run().then(
      () => this.#close(wait).forEach(({ resolve }) => resolve()),
      (error: unknown) => this.#close(wait).forEach(({ reject }) => reject(error)),
    );
    return wait;
  }

  #close(wait: SharedWait): Set<Waiter> {
    if (this.#waits.get(wait.name) === wait) this.#waits.delete(wait.name);
    wait.watch.stop();
    return wait.waiters;
  }
}
