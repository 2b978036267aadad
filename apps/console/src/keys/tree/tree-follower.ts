/**
 * Loads the visible rows of the key tree and keeps them up to date.
 *
 * At most one request is in flight, and the next one is for the rows that are visible by then. The
 * refresh interval grows with the response time, which bounds the load on the cluster.
 */
import { ClientError } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import { type FetchTree, type TreeQuery, TreeRows, type VisibleTreeRow } from './tree-rows.js';

const REFRESH_MS = 2_000;
/** The pause after a refresh is at least this multiple of its duration. */
const IDLE_FACTOR = 10;
const RETRY_MS = 2_000;

export interface FollowerPorts {
  readonly fetchTree: FetchTree;
  /** Called when the rows or the error have changed. */
  changed(): void;
  /** Called when a refresh has shifted the first visible row down by `rows`. */
  moved(rows: number): void;
  /** Converts the error of a failed request. */
  failed(error: unknown): ClientError;
  /** Reports whether the browser tab is hidden. */
  isHidden(): boolean;
  nowMs(): number;
  /** Receives each latest revision that is observed. */
  readonly recent: RecentRevisions;
}

export class TreeFollower {
  shown: TreeRows | null = null;
  failure: ClientError | null = null;
  /** The index of the initial key, or -1 if it was not found. */
  revealed = -1;
  readonly #ports: FollowerPorts;
  readonly #query: TreeQuery;
  /** 0 follows the latest revision. */
  readonly #revision: number;
  /** The key to reveal initially. Empty for none. */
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

  /** Runs until `end` is called. */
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
        // If the displayed revision was compacted, try once to reload at the latest revision.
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

  /** Sets the visible rows to `[lo, hi)`. */
  setViewport(lo: number, hi: number): void {
    if (lo === this.#viewport[0] && hi === this.#viewport[1]) return;
    this.#viewport = [lo, hi];
    this.#wake();
  }

  /** Refreshes immediately, so that the user sees their own change. */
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

  /** Performs the most urgent pending work. Returns false if there is none. */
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

  /** Keeps the first visible row in position, unless the list is scrolled to the top. */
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

/** Identifies revisions from the last minute, as far as the page has observed them. */
const RECENT_MS = 60_000;

export class RecentRevisions {
  /** The observations of the last minute, and the one before them. */
  #seen: { readonly revision: number; readonly ms: number }[] = [];

  /** Records that `revision` was the latest one at time `ms`. */
  record(revision: number, ms: number): void {
    if (this.#seen.at(-1)?.revision !== revision) this.#seen.push({ revision, ms });
    while ((this.#seen[1]?.ms ?? ms) < ms - RECENT_MS) this.#seen.shift();
  }

  isNew(revision: number): boolean {
    const first = this.#seen[0];
    return first !== undefined && revision > first.revision;
  }
}
