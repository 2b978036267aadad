/**
 * Keeps the rows of the tree that one looks at: asks for what is missing, counts, and follows the cluster.
 *
 * One question at a time, whatever one scrolls over: the next one is about what is seen by then. The tree is
 * asked for anew at intervals that grow with what an answer takes, so that looking costs a cluster little.
 */
import { ClientError } from '@conclave/sdk';
import type { RecentRevisions } from './recent-revisions.js';
import { type FetchTree, type VisibleTreeRow, TreeRows, type TreeQuery } from './tree-rows.js';

const REFRESH_MS = 2_000;
/** Of the time, at most one part in so many is spent on answers about changes. */
const IDLE_FACTOR = 10;
const RETRY_MS = 2_000;

export interface FollowerPorts {
  readonly fetchTree: FetchTree;
  /** Something else is to be seen. */
  changed(): void;
  /** All rows from the first one seen on stand so many places further down. */
  moved(rows: number): void;
  /** What the place says about a failure that was met. */
  failed(error: unknown): ClientError;
  /** True: nobody looks. */
  isHidden(): boolean;
  nowMs(): number;
  /** Told of each revision that is the newest one. */
  readonly recent: RecentRevisions;
}

export class TreeFollower {
  shown: TreeRows | null = null;
  failure: ClientError | null = null;
  /** Where the key of the address stands, once it is found; -1: nowhere. */
  revealed = -1;
  readonly #ports: FollowerPorts;
  readonly #query: TreeQuery;
  /** 0: the newest, and what follows. */
  readonly #revision: number;
  /** To be found first; empty: none. */
  readonly #key: Uint8Array;
  #viewport: readonly [lo: number, hi: number] = [0, 50];
  #tasks: (() => Promise<void>)[] = [];
  #wake: () => void = () => undefined;
  #isEnded = false;
  #isOutdated = false;
  #nextMs = Number.POSITIVE_INFINITY;

  constructor(ports: FollowerPorts, query: TreeQuery, revision: number, key: Uint8Array) {
    this.#ports = ports;
    this.#query = query;
    this.#revision = revision;
    this.#key = key;
  }

  /** Until `end`. */
  async run(): Promise<void> {
    while (!this.#isEnded) {
      try {
        const isBusy = await this.#step();
        if (this.failure !== null) this.#setFailure(null);
        if (!isBusy) await this.#sleep(this.#nextMs - this.#ports.nowMs());
      } catch (error) {
        if (this.#isEnded) return;
        const failure = this.#ports.failed(error);
        this.#tasks = [];
        // What is seen is no longer kept, but there is a newer one.
        const isCompacted = failure.code === 'compacted' && this.#revision === 0;
        this.#isOutdated = isCompacted && !this.#isOutdated;
        if (this.#isOutdated) continue;
        this.#setFailure(failure);
        await this.#sleep(isTransient(failure) ? RETRY_MS : Number.POSITIVE_INFINITY);
      }
    }
  }

  end(): void {
    this.#isEnded = true;
    this.#wake();
  }

  retry(): void {
    this.#wake();
  }

  /** Rows from `lo` up to `hi` are seen. */
  setViewport(lo: number, hi: number): void {
    if (lo === this.#viewport[0] && hi === this.#viewport[1]) return;
    this.#viewport = [lo, hi];
    this.#wake();
  }

  /** Something was changed here, so that one need not wait to see it. */
  refreshNow(): void {
    if (this.#revision !== 0) return;
    this.#nextMs = this.#ports.nowMs();
    this.#wake();
  }

  toggle(row: VisibleTreeRow): void {
    const { shown } = this;
    if (shown === null) return;
    if (row.level.open.some(({ number }) => number === row.number)) {
      shown.collapse(row);
      this.#ports.changed();
      return;
    }
    this.#tasks.push(() => shown.expand(row));
    this.#wake();
  }

  /** One question. False: there is nothing to ask now. */
  async #step(): Promise<boolean> {
    const { shown } = this;
    const [lo, hi] = this.#viewport;
    if (shown === null) await this.#begin();
    else if (this.#isOutdated) await this.#reload(shown);
    else if (this.#tasks.length > 0) await this.#tasks.shift()?.();
    else if (await shown.fill(lo, hi)) this.#ports.changed();
    else if (shown.isCounting) await shown.count();
    else if (this.#ports.nowMs() < this.#nextMs) return false;
    else if (this.#ports.isHidden()) this.#nextMs = this.#ports.nowMs() + REFRESH_MS;
    else await this.#reload(shown);
    if (!this.#isEnded) this.#ports.changed();
    return true;
  }

  async #begin(): Promise<void> {
    const shown = new TreeRows(this.#ports.fetchTree, this.#query);
    await shown.begin(this.#revision);
    await shown.expandSingleChildren();
    if (this.#key.length > 0) this.revealed = await shown.reveal(this.#key);
    this.#publish(shown);
  }

  #publish(shown: TreeRows): void {
    if (this.#isEnded) return;
    this.shown = shown;
    if (this.#revision !== 0) return;
    const ms = this.#ports.nowMs();
    this.#ports.recent.record(shown.revision, ms);
    this.#nextMs = Math.min(this.#nextMs, ms + REFRESH_MS);
  }

  /** The first row that one sees keeps its place, unless it is the first of all. */
  async #reload(shown: TreeRows): Promise<void> {
    const startMs = this.#ports.nowMs();
    const next = await shown.reload();
    this.#isOutdated = false;
    if (next !== null) {
      const [lo, hi] = this.#viewport;
      const moved = lo === 0 ? 0 : (await translateIndex(next, shown, lo)) - lo;
      while (await next.fill(lo + moved, hi + moved));
      this.#tasks = [];
      this.#publish(next);
      if (moved !== 0) this.#ports.moved(moved);
    }
    const endMs = this.#ports.nowMs();
    this.#nextMs = endMs + Math.max(REFRESH_MS, IDLE_FACTOR * (endMs - startMs));
  }

  #setFailure(failure: ClientError | null): void {
    this.failure = failure;
    this.#ports.changed();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = Number.isFinite(ms) ? setTimeout(() => this.#wake(), Math.max(0, ms)) : 0;
      this.#wake = () => {
        clearTimeout(timer);
        this.#wake = () => undefined;
        resolve();
      };
      if (this.#isEnded) this.#wake();
    });
  }
}

async function translateIndex(next: TreeRows, before: TreeRows, index: number): Promise<number> {
  const { row, level } = before.root.at(index);
  const same = next.levelOf(level.prefix);
  if (row === null || same === null) return index;
  return next.root.indexOf(same, await next.find(same, row.name));
}

/** It may work again by itself. */
function isTransient({ code }: ClientError): boolean {
  return code === 'unavailable' || code === 'timeout';
}
