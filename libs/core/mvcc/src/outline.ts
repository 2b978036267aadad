/**
 * One level of the tree that keys make, at one revision: the keys below a prefix, those that are alike up to
 * the next delimiter taken together as a folder. Answers any window of its rows without walking to it.
 *
 * It holds no rows, but what finds them again in the index (`OutlineBuild` gathers it in one walk):
 *
 *     marks     every 64th row by name and number; sooner where rows lie far apart
 *     folders   what was counted in those of 64 keys and more; the others are counted again
 *
 * So a window costs a bounded walk beside its rows, and an outline of a million keys some 300 kB.
 *
 * It stands as long as its revision can be read (`isGood`): what is written later changes nothing of it.
 */
import { type ByteString, type Revision, assert, assertDefined } from '@conclave/base';
import type { KeyGlob } from './key-glob.js';
import type { KeyHistory } from './key-history.js';
import { prefixEnd } from './key-range.js';
import type { State } from './state.js';
import type { KeyRange } from './types.js';

/** Rows between two marks, and histories walked over for them. */
export const MARK_ROWS = 64;
export const MARK_VISITS = 256;
/** A folder with more histories than this is not counted again. */
export const FOLDER_VISITS = 64;
/** Keys that came into the index since: they lie between the marks, and make each window slower. */
const NEW_KEYS_MAX = 100_000;

/** Which keys an outline is of. */
export interface TreeLevel {
  readonly prefix: ByteString;
  /** Empty: there are no folders. */
  readonly delimiter: ByteString;
  /** Other keys are as if they were not there; null: all are. */
  readonly glob: KeyGlob | null;
  /** The part of the keys below the prefix to look at: in order, and apart from each other. */
  readonly parts: readonly KeyRange[];
}

export interface TreeRow {
  /** Of a folder: up to its delimiter, included. */
  readonly name: ByteString;
  /** Keys in a folder; 0: a key. */
  readonly keys: number;
  /** Of a folder: the newest of its keys. */
  readonly main: Revision;
  /** Of a folder: 0. */
  readonly create: Revision;
  readonly version: number;
}

/** What a build has gathered. */
export interface Gathered {
  /** The first keys of some rows, ascending, and the numbers of these rows. */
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
  /** All keys, those in folders too. */
  readonly keyCount: number;
  readonly #state: State;
  readonly #gathered: Gathered;
  readonly #epoch: number;
  readonly #indexSize: number;

  constructor(state: State, level: TreeLevel, revision: Revision, gathered: Gathered) {
    this.level = level;
    this.revision = revision;
    this.rowCount = gathered.rowCount;
    this.keyCount = gathered.keyCount;
    this.#state = state;
    this.#gathered = gathered;
    this.#epoch = state.records.epoch;
    this.#indexSize = state.index.size;
  }

  /** False: another one has to be built, or its revision was compacted. */
  get isGood(): boolean {
    const { records, index, compactRevision } = this.#state;
    if (records.epoch !== this.#epoch || this.revision < compactRevision) return false;
    return index.size - this.#indexSize <= NEW_KEYS_MAX;
  }

  /**
   * Rows from number `offset` on, at most `limit`. Of an outline that `isGood`, or that its build hands over
   * in this very turn: a compaction waits for the build as for a Range.
   */
  window(offset: number, limit: number): TreeRow[] {
    assert(this.#epoch === this.#state.records.epoch, 'window: of the state that there is');
    const { numbers } = this.#gathered;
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

  /** The number of the first row that is not before `name`. */
  numberOf(name: ByteString): number {
    const { marks } = this.#gathered;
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

  /** The number of the first row behind those of a mark. */
  #endOf(mark: number): number {
    return this.#gathered.numbers[mark + 1] ?? this.rowCount;
  }

  /** The rows of one mark. What lies between the last of them and the next mark may be long. */
  #eachRow(mark: number, visit: (row: TreeRow, number: number) => boolean): void {
    const { marks, numbers } = this.#gathered;
    const end = this.#endOf(mark);
    let from: ByteString | null = marks[mark] as ByteString;
    for (let number = numbers[mark] as number; number < end; number++) {
      const row = this.#rowFrom(assertDefined(from, 'a row is behind the one before'));
      if (!visit(row, number)) return;
      from = behind(row);
    }
  }

  /** The row of the first key that is seen at `from` or behind it, of which there is one. */
  #rowFrom(from: ByteString): TreeRow {
    let row = null as TreeRow | null;
    let first = from;
    this.#each(from, null, (history, at) => {
      first = history.key;
      const folder = folderOf(this.level, first);
      if (folder === null) row = keyRow(history, at);
      else row = this.#gathered.folders.get(folder) ?? this.#counted(folder, first);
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

  /** Visits the keys of `[from, end)` that are seen, with the entry that is, until `visit` answers false. */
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
      this.#state.index.walk(lo, hi, Number.MAX_SAFE_INTEGER, (history) => {
        const at = history.aliveAt(this.revision);
        if (at >= 0 && (glob === null || glob.matches(history.key))) isOn = visit(history, at);
        return isOn;
      });
    }
  }
}

/** The folder that holds the key, with the delimiter; null: it is a row of its own. */
export function folderOf({ prefix, delimiter }: TreeLevel, key: ByteString): ByteString | null {
  if (delimiter === '') return null;
  const at = key.indexOf(delimiter, prefix.length);
  return at < 0 ? null : key.slice(0, at + delimiter.length);
}

function keyRow(history: KeyHistory, at: number): TreeRow {
  const [main, create] = [history.mainAt(at), history.createAt(at)];
  return { name: history.key, keys: 0, main, create, version: history.versionAt(at) };
}

/** Where the next row begins at the earliest; null: nowhere. */
function behind({ name, keys }: TreeRow): ByteString | null {
  return keys === 0 ? `${name}\0` : prefixEnd(name);
}

function isBefore({ end }: KeyRange, key: ByteString): boolean {
  return end !== null && end <= key;
}

/** The last of `count` places where `holds`, which is true up to some place and false from there on; -1: none. */
function lastWhere(count: number, holds: (i: number) => boolean): number {
  let lo = 0;
  let hi = count;
  while (lo < hi) {
    const mid = (lo + hi) >>> 1;
    if (holds(mid)) lo = mid + 1;
    else hi = mid;
  }
  return lo - 1;
}
