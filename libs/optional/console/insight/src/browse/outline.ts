/**
 * One level of the key tree at one revision: the keys under a prefix, where keys that are equal up
 * to the next delimiter form a folder. Any window of rows can be read without scanning from the
 * start.
 *
 * An outline does not store rows. It stores what is needed to find them in the key index:
 *
 * - Marks: the first key and row number of every 64th row, or more often if rows are far apart.
 * - Folders: the totals of large folders. Small folders are counted again on each read.
 *
 * A window therefore costs its rows plus a bounded walk, and an outline of a million keys takes
 * about 300 kB. Later writes do not affect an outline. It is usable while `isValid` is true.
 */
import {
  type ByteString,
  type Revision,
  assert,
  assertDefined,
  prefixEnd,
  yieldToBackground,
} from '@conclave/base';
import { residentBytes } from '@conclave/memory';
import type {
  ActiveRead,
  IndexReader,
  KeyGlob,
  KeyHistory,
  KeyRange,
  MvccErrorCode,
} from '@conclave/mvcc';

/** The rows, or the visited histories, after which a new mark is added. */
const MARK_ROWS = 64;
const MARK_VISITS = 256;
/** The totals of a folder with more histories than this are stored. */
const FOLDER_VISITS = 64;
/** New keys lie between the marks and slow down each window, so too many force a rebuild. */
const NEW_KEYS_MAX = 100_000;
const MARK_BYTES = 40;
const FOLDER_BYTES = 130;

/** Selects the keys of an outline. */
export interface TreeLevel {
  readonly prefix: ByteString;
  /** If empty, keys are not grouped into folders. */
  readonly delimiter: ByteString;
  /** If set, keys that do not match are ignored. */
  readonly glob: KeyGlob | null;
  /** The ranges under the prefix to include. They must be sorted and disjoint. */
  readonly parts: readonly KeyRange[];
}

export interface TreeRow {
  /** The key, or the folder's prefix including the delimiter. */
  readonly name: ByteString;
  /** The number of keys in a folder, or 0 for a key. */
  readonly keys: number;
  /** The mod revision. For a folder, the highest of its keys. */
  readonly main: Revision;
  /** 0 for a folder. */
  readonly create: Revision;
  readonly version: number;
}

/** The result of an `OutlineBuild`. */
export interface OutlineData {
  /** The first keys of the marked rows in ascending order. `numbers` has their row numbers. */
  readonly marks: readonly ByteString[];
  readonly numbers: readonly number[];
  readonly folders: ReadonlyMap<ByteString, TreeRow>;
  readonly rowCount: number;
  readonly keyCount: number;
}

export class Outline {
  readonly level: TreeLevel;
  readonly revision: Revision;
  readonly rowCount: number;
  /** The number of keys, including those in folders. */
  readonly keyCount: number;
  readonly #index: IndexReader;
  readonly #data: OutlineData;
  readonly #generation: number;
  readonly #indexSize: number;

  constructor(index: IndexReader, level: TreeLevel, revision: Revision, data: OutlineData) {
    this.level = level;
    this.revision = revision;
    this.rowCount = data.rowCount;
    this.keyCount = data.keyCount;
    this.#index = index;
    this.#data = data;
    this.#generation = index.generation;
    this.#indexSize = index.size;
  }

  /** The estimated memory. O(marks and folders). */
  get bytes(): number {
    const { marks, folders } = this.#data;
    let bytes = 0;
    for (const mark of marks) bytes += MARK_BYTES + mark.length;
    for (const name of folders.keys()) bytes += FOLDER_BYTES + name.length;
    return residentBytes({ heapBytes: bytes, nativeBytes: 0 });
  }

  /** False if the outline must be rebuilt or its revision was compacted. */
  get isValid(): boolean {
    const index = this.#index;
    if (index.generation !== this.#generation || this.revision < index.compactRevision)
      return false;
    return index.size - this.#indexSize <= NEW_KEYS_MAX;
  }

  /**
   * Returns up to `limit` rows starting at `offset`. The outline must be valid, or must have been
   * delivered by its build in this event-loop iteration, because a build blocks compaction.
   */
  window(offset: number, limit: number): TreeRow[] {
    assert(this.#generation === this.#index.generation, 'window: the state has not been replaced');
    const { numbers } = this.#data;
    const rows: TreeRow[] = [];
    const end = Math.min(this.rowCount, offset + limit);
    if (offset >= end) return rows;
    let mark = lastWhere(numbers.length, (i) => (numbers[i] as number) <= offset);
    for (; rows.length < end - offset; mark++) {
      this.#eachRow(mark, (row, number) => {
        if (number >= offset) rows.push(row);
        return number + 1 < end;
      });
    }
    return rows;
  }

  /** Returns the number of the first row whose name is >= `name`. */
  numberOf(name: ByteString): number {
    const { marks } = this.#data;
    const mark = lastWhere(marks.length, (i) => this.#nameAt(marks[i] as ByteString) <= name);
    if (mark < 0) return 0;
    let found = this.#endOf(mark);
    this.#eachRow(mark, (row, number) => {
      if (row.name < name) return true;
      found = number;
      return false;
    });
    return found;
  }

  #nameAt(key: ByteString): ByteString {
    return folderOf(this.level, key) ?? key;
  }

  /** Returns the number of the first row after the rows of `mark`. */
  #endOf(mark: number): number {
    return this.#data.numbers[mark + 1] ?? this.rowCount;
  }

  /** Visits the rows of one mark. It stops at the last, because the next mark may be far away. */
  #eachRow(mark: number, visit: (row: TreeRow, number: number) => boolean): void {
    const { marks, numbers } = this.#data;
    const end = this.#endOf(mark);
    let from: ByteString | null = marks[mark] as ByteString;
    for (let number = numbers[mark] as number; number < end; number++) {
      const row = this.#rowFrom(assertDefined(from, 'a row is behind the one before'));
      if (!visit(row, number)) return;
      from = nextRowStart(row);
    }
  }

  /** Returns the row of the first visible key >= `from`. Such a key must exist. */
  #rowFrom(from: ByteString): TreeRow {
    let row = null as TreeRow | null;
    let first = from;
    this.#each(from, null, (history, at) => {
      first = history.key;
      const folder = folderOf(this.level, first);
      if (folder === null) row = keyRow(history, at);
      else row = this.#data.folders.get(folder) ?? this.#counted(folder, first);
      return false;
    });
    return assertDefined(row, 'an outline and the index agree');
  }

  #counted(name: ByteString, first: ByteString): TreeRow {
    let keys = 0;
    let main = 0;
    this.#each(first, prefixEnd(name), (history, at) => {
      keys++;
      main = Math.max(main, history.mainAt(at));
      return true;
    });
    return { name, keys, main, create: 0, version: 0 };
  }

  /** Visits each visible key in `[from, end)` with its entry, until `visit` returns false. */
  #each(
    from: ByteString,
    end: ByteString | null,
    visit: (history: KeyHistory, at: number) => boolean,
  ): void {
    const { parts, glob } = this.level;
    let isOn = true;
    const first = 1 + lastWhere(parts.length, (i) => isBefore(parts[i] as KeyRange, from));
    for (let i = first; i < parts.length && isOn; i++) {
      const part = parts[i] as KeyRange;
      if (end !== null && part.key >= end) return;
      const lo = part.key > from ? part.key : from;
      const hi = end === null || (part.end !== null && part.end < end) ? part.end : end;
      this.#index.walk(lo, hi, Number.MAX_SAFE_INTEGER, (history) => {
        const at = history.aliveAt(this.revision);
        if (at >= 0 && (glob === null || glob.matches(history.key))) isOn = visit(history, at);
        return isOn;
      });
    }
  }
}

/** Returns the key's folder including the delimiter, or null if it is not in a folder. */
function folderOf({ prefix, delimiter }: TreeLevel, key: ByteString): ByteString | null {
  if (delimiter === '') return null;
  const at = key.indexOf(delimiter, prefix.length);
  return at < 0 ? null : key.slice(0, at + delimiter.length);
}

function keyRow(history: KeyHistory, at: number): TreeRow {
  const [main, create] = [history.mainAt(at), history.createAt(at)];
  return { name: history.key, keys: 0, main, create, version: history.versionAt(at) };
}

/** Returns the lowest key that can start the next row, or null if there is none. */
function nextRowStart({ name, keys }: TreeRow): ByteString | null {
  return keys === 0 ? `${name}\0` : prefixEnd(name);
}

function isBefore({ end }: KeyRange, key: ByteString): boolean {
  return end !== null && end <= key;
}

/**
 * Returns the last index below `count` for which `holds` is true, or -1. `holds` must be true for a
 * prefix of the indexes.
 */
function lastWhere(count: number, matches: (i: number) => boolean): number {
  let lo = 0;
  let hi = count;
  while (lo < hi) {
    const mid = (lo + hi) >>> 1;
    if (matches(mid)) lo = mid + 1;
    else hi = mid;
  }
  return lo - 1;
}

// Builds an `Outline` in one sliced walk over the keys under a prefix. For a small number of keys,
// it completes before `restart` returns.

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

class OutlineBuild implements ActiveRead {
  floor: Revision = 0;
  readonly #index: IndexReader;
  readonly #level: TreeLevel;
  readonly #requested: Revision;
  readonly #events: OutlineEvents;
  #generation = 0;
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
  constructor(index: IndexReader, level: TreeLevel, requested: Revision, events: OutlineEvents) {
    this.#index = index;
    this.#level = level;
    this.#requested = requested;
    this.#events = events;
  }

  restart(): void {
    const index = this.#index;
    const revision = index.resolve(this.#requested);
    if (typeof revision === 'string') {
      this.#events.done({ ok: false, code: revision });
      return;
    }
    this.floor = revision;
    this.#generation = index.generation;
    this.#marks = [];
    this.#numbers = [];
    this.#folders = new Map();
    this.#rowCount = 0;
    this.#keyCount = 0;
    this.#visits = 0;
    this.#markVisits = 0;
    this.#folder = null;
    index.hold(this);
    this.#slice(0, '');
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#index.release(this);
  }

  #slice(part: number, from: ByteString): void {
    const index = this.#index;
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
      yieldToBackground(index.scheduler, () => {
        const isOn = !this.#isCancelled && this.#generation === this.#index.generation;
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
    this.#index.release(this);
    this.#events.done({ ok: true, outline: this.#outline(this.#rowCount) });
  }

  #outline(rowCount: number): Outline {
    const [marks, numbers, folders] = [this.#marks, this.#numbers, this.#folders];
    const data = { marks, numbers, folders, rowCount, keyCount: this.#keyCount };
    return new Outline(this.#index, this.#level, this.floor, data);
  }
}

/** Builds an outline at `revision`, or at the current one if 0. Returns a cancel function. */
export function buildOutline(
  index: IndexReader,
  level: TreeLevel,
  revision: Revision,
  events: OutlineEvents,
): () => void {
  const build = new OutlineBuild(index, level, revision, events);
  index.start(build);
  return () => build.cancel();
}
