/**
 * Builds an `Outline` in one sliced walk over the keys under a prefix. For a small number of keys,
 * it completes before `restart` returns.
 */
import { type ByteString, type Revision, yieldToBackground } from '@conclave/base';
import type { KeyHistory } from '../key-index/key-history.js';
import {
  FOLDER_VISITS,
  MARK_ROWS,
  MARK_VISITS,
  Outline,
  type TreeLevel,
  type TreeRow,
  folderOf,
} from './outline.js';
import { readRevision } from '../read/range-read.js';
import type { ActiveRead } from '../read/active-reads.js';
import type { StoreState } from '../state.js';
import type { KeyRange, MvccErrorCode } from '../types.js';

/** About 0.2 ms of work. */
const KEYS_PER_SLICE = 2_048;

export type OutlineResult =
  | { readonly ok: true; readonly outline: Outline }
  | { readonly ok: false; readonly code: MvccErrorCode };

export interface OutlineEvents {
  /** Called after each slice except the last. The rows found so far are final. */
  grown(outline: Outline): void;
  done(result: OutlineResult): void;
}

export class OutlineBuild implements ActiveRead {
  floor: Revision = 0;
  readonly #state: StoreState;
  readonly #level: TreeLevel;
  readonly #requested: Revision;
  readonly #events: OutlineEvents;
  #epoch = 0;
  #isCancelled = false;
  #marks: ByteString[] = [];
  #numbers: number[] = [];
  #folders = new Map<ByteString, TreeRow>();
  #rowCount = 0;
  #keyCount = 0;
  /** Histories visited: in total, at the last mark, and at the current folder's first key. */
  #visits = 0;
  #markVisits = 0;
  #folderVisits = 0;
  /** The folder of the last key, or null if that key was not in a folder. */
  #folder: ByteString | null = null;
  #folderKeys = 0;
  #folderMain: Revision = 0;

  /** A `requested` revision of 0 means the current revision when the build starts. */
  constructor(state: StoreState, level: TreeLevel, requested: Revision, events: OutlineEvents) {
    this.#state = state;
    this.#level = level;
    this.#requested = requested;
    this.#events = events;
  }

  restart(): void {
    const state = this.#state;
    const revision = readRevision(state, this.#requested);
    if (typeof revision === 'string') {
      this.#events.done({ ok: false, code: revision });
      return;
    }
    this.floor = revision;
    this.#epoch = state.records.epoch;
    this.#marks = [];
    this.#numbers = [];
    this.#folders = new Map();
    this.#rowCount = 0;
    this.#keyCount = 0;
    this.#visits = 0;
    this.#markVisits = 0;
    this.#folder = null;
    state.reads.add(this);
    this.#slice(0, '');
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#state.reads.remove(this);
  }

  #slice(part: number, from: ByteString): void {
    const { index, scheduler } = this.#state;
    const { parts } = this.#level;
    const visit = (history: KeyHistory): boolean => {
      this.#visit(history);
      return true;
    };
    let left = KEYS_PER_SLICE;
    for (let i = part, at = from; i < parts.length; i++, at = '') {
      const { key, end } = parts[i] as KeyRange;
      const before = this.#visits;
      const next = index.walk(at > key ? at : key, end, left, visit);
      // Count the search as one visit, so that many empty parts also end the slice.
      left -= this.#visits - before + 1;
      if (next === null && (left > 0 || i + 1 === parts.length)) continue;
      const [nextPart, nextKey] = next === null ? [i + 1, ''] : [i, next];
      yieldToBackground(scheduler, () => {
        const isOn = !this.#isCancelled && this.#epoch === this.#state.records.epoch;
        if (isOn) this.#slice(nextPart, nextKey);
      });
      // The current folder's row is still incomplete.
      this.#events.grown(this.#outline(this.#rowCount - (this.#folder === null ? 0 : 1)));
      return;
    }
    this.#finish();
  }

  #visit(history: KeyHistory): void {
    this.#visits++;
    const at = history.aliveAt(this.floor);
    if (at < 0) return;
    const { key } = history;
    const level = this.#level;
    if (level.glob !== null && !level.glob.matches(key)) return;
    this.#keyCount++;
    if (this.#folder !== null) {
      if (key.startsWith(this.#folder)) {
        this.#folderKeys++;
        const main = history.mainAt(at);
        if (main > this.#folderMain) this.#folderMain = main;
        return;
      }
      this.#endFolder(this.#folder);
    }
    const folder = folderOf(level, key);
    this.#mark(key);
    this.#rowCount++;
    this.#folder = folder;
    if (folder === null) return;
    this.#folderKeys = 1;
    this.#folderMain = history.mainAt(at);
    this.#folderVisits = this.#visits;
  }

  #mark(first: ByteString): void {
    const last = this.#numbers[this.#numbers.length - 1];
    const isFar = this.#visits - this.#markVisits > MARK_VISITS;
    if (last !== undefined && !isFar && this.#rowCount - last < MARK_ROWS) return;
    this.#marks.push(first);
    this.#numbers.push(this.#rowCount);
    this.#markVisits = this.#visits;
  }

  #endFolder(name: ByteString): void {
    if (this.#visits - this.#folderVisits < FOLDER_VISITS) return;
    const [keys, main] = [this.#folderKeys, this.#folderMain];
    this.#folders.set(name, { name, keys, main, create: 0, version: 0 });
  }

  #finish(): void {
    if (this.#folder !== null) this.#endFolder(this.#folder);
    this.#state.reads.remove(this);
    this.#events.done({ ok: true, outline: this.#outline(this.#rowCount) });
  }

  #outline(rowCount: number): Outline {
    const data = {
      marks: this.#marks,
      numbers: this.#numbers,
      folders: this.#folders,
      rowCount,
      keyCount: this.#keyCount,
    };
    return new Outline(this.#state, this.#level, this.floor, data);
  }
}
