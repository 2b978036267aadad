/**
 * The store's most recent events, for waits that start at a past index.
 *
 * Each index from `start` to `last` is one change. Member changes imported from etcd have an index
 * but no event. If memory is short, the window shrinks like a cache, and a wait for an older index fails.
 */
import type { Cache } from '@conclave/memory';
import { V2_EVENTS_MAX } from '@conclave/statemachine';
import { type V2Event, V2StoreError, V2StoreErrorCode } from './types.js';

/** Events contain values, so large values shorten the window. */
const BYTES_MAX = 64 * 1024 * 1024;
/** A full window of ordinary events never shrinks. */
const BYTES_MIN = 4 * 1024 * 1024;

export interface WaitQuery {
  /** Empty for the root. */
  readonly path: string;
  readonly isRecursive: boolean;
  /** The first index to match. */
  readonly since: number;
  /** Whether this continues an earlier wait. If so, hidden keys in the window do not match. */
  readonly isResumed: boolean;
}

export interface WindowChanges {
  /** Rows below this index must be deleted. 0 if there are none. */
  readonly clearedTo: number;
  readonly added: readonly V2Event[];
}

export class EventWindow implements Cache {
  readonly #events = new Map<number, V2Event>();
  #start = 1;
  #last = 0;
  #bytes = 0;
  #bytesMax = BYTES_MAX;
  /** The events in `[#rowsFrom, #rowsTo]` have been persisted. */
  #rowsFrom = 1;
  #rowsTo = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** A cluster without v2 events takes nothing from the other caches. */
  get plannedBytes(): number {
    return this.#events.size === 0 ? 0 : BYTES_MAX;
  }

  resize(bytesMax: number): void {
    if (this.#events.size === 0) return;
    this.#bytesMax = Math.max(BYTES_MIN, bytesMax);
    this.#trim();
  }

  get start(): number {
    return this.#start;
  }

  /** Appends an event. Its index must be higher than all earlier ones. */
  add(event: V2Event): void {
    this.skipTo(event.index);
    this.#events.set(event.index, event);
    this.#bytes += event.json.length;
    this.#trim();
  }

  /** Advances the last index without adding an event. */
  skipTo(last: number): void {
    if (last - this.#last > V2_EVENTS_MAX) {
      this.#events.clear();
      this.#bytes = 0;
      this.#start = Math.max(this.#start, last - V2_EVENTS_MAX + 1);
    }
    this.#last = last;
    this.#trim();
  }

  /** Returns the first matching event, or null if there is none yet. */
  find(query: WaitQuery): V2Event | V2StoreError | null {
    const { since } = query;
    if (since < this.#start) {
      const cause = `the requested history has been cleared [${this.#start}/${since}]`;
      return new V2StoreError(V2StoreErrorCode.INDEX_CLEARED, cause);
    }
    for (let index = since; index <= this.#last; index++) {
      const event = this.#events.get(index);
      if (event !== undefined && matches(event, query)) return event;
    }
    return null;
  }

  takeChanges(): WindowChanges {
    const clearedTo = this.#start > this.#rowsFrom ? this.#start : 0;
    const added: V2Event[] = [];
    for (let i = Math.max(this.#rowsTo + 1, this.#start); i <= this.#last; i++) {
      const event = this.#events.get(i);
      if (event !== undefined) added.push(event);
    }
    this.#rowsFrom = this.#start;
    this.#rowsTo = this.#last;
    return { clearedTo, added };
  }

  /** In index order. */
  get events(): IterableIterator<V2Event> {
    return this.#events.values();
  }

  /** Call this before restoring any event. */
  restoreStart(start: number): void {
    this.#start = start;
    this.#last = start - 1;
  }

  reset(): void {
    this.#events.clear();
    this.#start = 1;
    this.#last = 0;
    this.#bytes = 0;
    this.#rowsFrom = 1;
    this.#rowsTo = 0;
  }

  #trim(): void {
    const isTooLarge = (): boolean => this.#bytes > this.#bytesMax && this.#events.size > 1;
    while (this.#last - this.#start >= V2_EVENTS_MAX || isTooLarge()) {
      const event = this.#events.get(this.#start);
      if (event !== undefined) this.#bytes -= event.json.length;
      this.#events.delete(this.#start++);
    }
  }
}

function matches(event: V2Event, { path, isRecursive, isResumed }: WaitQuery): boolean {
  if (event.isRefresh) return false;
  if (event.path === path) return true;
  if (isRecursive && isBelow(event.path, path)) {
    return !isResumed || !event.path.includes('/_', path.length);
  }
  return event.isDirGone && isBelow(path, event.path);
}

function isBelow(path: string, dir: string): boolean {
  return path.length > dir.length && path.startsWith(dir) && path.charCodeAt(dir.length) === 0x2f;
}
