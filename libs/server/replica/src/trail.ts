/**
 * Who brought the store to its revisions, and when: what the log knows for a moment and the store
 * does not keep.
 *
 * It is no part of the state: each member has its own. The user of a write is known to all; where
 * its client is, only to the member that the client asked. So whoever wants to know all asks all
 * members.
 *
 * The last million of revisions are remembered, half of them at least, in memory and in a file
 * beside the data. The file is written once a second and never waited for. Whatever is wrong with
 * it, the member does without.
 *
 * Invariant: what is in the older part came before what is in the newer one.
 */
import type { Clock, Index, Probe, Revision, RollingFile } from '@conclave/base';
import type { Applied } from '@conclave/statemachine';
import { LockCapacities } from './lock-capacities.js';
import { TrailFile } from './trail-file.js';
import { type Saved, decodePart, encodeNews } from './trail-format.js';
import { type Change, TrailPart } from './trail-part.js';
import type { Origin } from './types.js';

const SAVE_MS = 1_000;

export interface TrailPorts {
  readonly clock: Clock;
  /** Null: it lives as long as the process. */
  readonly file: RollingFile | null;
  readonly probe: Probe;
  /** What the log held when the member was opened. */
  readonly lastIndex: Index;
}

export interface Moment {
  readonly revision: Revision;
  /** Seconds since 1970. */
  readonly time: number;
}

export class Trail {
  readonly lockCapacities = new LockCapacities();
  readonly #clock: Clock;
  readonly #lastIndex: Index;
  readonly #file: TrailFile | null;
  #older = new TrailPart();
  #newer = new TrailPart();
  #saved: Saved = { authors: 0, count: 0 };
  /** Seconds since 1970. */
  #now: number;
  #saveMs = 0;

  constructor({ clock, file, probe, lastIndex }: TrailPorts) {
    this.#clock = clock;
    this.#lastIndex = lastIndex;
    this.#now = Math.floor(clock.wallMs() / 1_000);
    this.#file = file === null ? null : new TrailFile(file, probe);
    const saved = this.#file?.read() ?? null;
    if (saved !== null) this.#goOn(saved);
  }

  /** Time passes. */
  tick(nowMs: number): void {
    this.#now = Math.floor(this.#clock.wallMs() / 1_000);
    if (nowMs < this.#saveMs) return;
    this.#saveMs = nowMs + SAVE_MS;
    // What a slow disk has not taken yet stays here until it has.
    if (this.#file?.isIdle === true) this.#save();
  }

  /** After each entry, in order; with whom this member answers. */
  applied(applied: Applied, { client, gateway }: Origin): void {
    if (applied.restored) this.#clear();
    if (applied.events.length === 0) return;
    const { index, revision, username, operation, txn } = applied;
    if (txn) this.lockCapacities.observe(txn);
    // What an import brings was written elsewhere. What is applied again after a start is known.
    if (operation === 'Import' || revision <= this.#last) return;
    const time = index > this.#lastIndex ? this.#now : this.#lastTime;
    if (time === 0) return;
    if (this.#newer.isFull) this.#roll();
    this.#newer.add(revision, time, username, client, gateway, operation);
  }

  /** Null: not known here. */
  at(revision: Revision): Change | null {
    for (const part of [this.#newer, this.#older]) {
      const position = part.positionOf(revision);
      if (position >= 0) return part.changeAt(position);
    }
    return null;
  }

  /** Of the oldest revision that is known; 0: none is. Seconds since 1970. */
  get since(): number {
    const part = this.#older.count > 0 ? this.#older : this.#newer;
    return part.count > 0 ? part.timeAt(0) : 0;
  }

  /**
   * Of the revisions known from `min` to `max` at most `limit`, evenly spread, the first and last
   * included.
   */
  moments(min: Revision, max: Revision, limit: number): readonly Moment[] {
    const [older, newer] = [this.#older, this.#newer];
    const [olderFrom, newerFrom] = [older.firstFrom(min), newer.firstFrom(min)];
    const olderCount = Math.max(0, older.firstFrom(max + 1) - olderFrom);
    const count = olderCount + Math.max(0, newer.firstFrom(max + 1) - newerFrom);
    const rows = Math.min(count, limit);
    return Array.from({ length: rows }, (_, i) => {
      const at = rows === 1 ? count - 1 : Math.floor((i * (count - 1)) / (rows - 1));
      if (at < olderCount) return momentAt(older, olderFrom + at);
      return momentAt(newer, newerFrom + at - olderCount);
    });
  }

  /** Writes what is not written yet; `done` comes whatever the disk says. */
  close(done: () => void): void {
    this.#save();
    if (this.#file === null) done();
    else this.#file.whenIdle(done);
  }

  get #last(): Revision {
    return this.#newer.last || this.#older.last;
  }

  /**
   * What was written before a crash and not saved is as old as what was saved last, or little less.
   */
  get #lastTime(): number {
    const part = this.#newer.count > 0 ? this.#newer : this.#older;
    return part.count > 0 ? part.timeAt(part.count - 1) : 0;
  }

  #goOn({ older, newer }: { readonly older: Uint8Array; readonly newer: Uint8Array }): void {
    const { part, isWhole } = decodePart(newer);
    const before = decodePart(older).part;
    if (part.count === 0 || before.last < part.first) this.#older = before;
    this.#newer = part;
    this.#saved = { authors: part.authors.length, count: part.count };
    if (!isWhole && newer.length > 0) this.#roll();
  }

  /** Another store took the place of ours: its revisions may be the same numbers. */
  #clear(): void {
    this.#roll();
    this.#roll();
  }

  #roll(): void {
    this.#save();
    this.#file?.roll();
    this.#older = this.#newer;
    this.#newer = new TrailPart();
    this.#saved = { authors: 0, count: 0 };
  }

  #save(): void {
    const news = this.#file === null ? null : encodeNews(this.#newer, this.#saved);
    if (news !== null) this.#file?.append(news);
  }
}

function momentAt(part: TrailPart, position: number): Moment {
  return { revision: part.revisionAt(position), time: part.timeAt(position) };
}
