/**
 * The key tree as a flat list of rows, in which expanded folders are followed by their children.
 * Rows are loaded on demand, so the size of the keyspace does not matter.
 *
 * All rows belong to one revision. `reload` builds the tree at the latest revision, with the same
 * folders expanded.
 */
import { equalBytes, toByteString } from '@conclave/base';
import { beginsWith } from '@conclave/diff-export';
import type { TreeRequest, TreeResponse, TreeRow } from '@conclave/wire';

/** Rows per request: several screens. */
const WINDOW_ROWS = 200;
/** Per level. Above this limit, rows far from the viewport are evicted. */
const CACHED_ROWS_MAX = 5_000;
const OPEN_MAX = 50;
const AUTO_EXPAND_DEPTH_MAX = 8;

export type FetchTree = (request: Partial<TreeRequest>) => Promise<TreeResponse>;

export interface VisibleTreeRow {
  /** Null until the row is loaded. */
  readonly row: TreeRow | null;
  readonly level: TreeLevel;
  /** The row's index within its level. */
  readonly number: number;
}

/** The rows directly under one prefix, and its expanded folders. */
export class TreeLevel {
  readonly prefix: Uint8Array;
  /** 0 for the root. */
  readonly depth: number;
  rowCount = 0;
  keyCount = 0;
  readonly rows = new Map<number, TreeRow>();
  /** Sorted by row number. */
  open: { readonly number: number; readonly level: TreeLevel }[] = [];

  constructor(prefix: Uint8Array, depth: number) {
    this.prefix = prefix;
    this.depth = depth;
  }

  /** The number of rows, including those of expanded folders. */
  get total(): number {
    return this.open.reduce((sum, { level }) => sum + level.total, this.rowCount);
  }

  at(index: number): VisibleTreeRow {
    let before = 0;
    for (const { number, level } of this.open) {
      if (index <= number + before) break;
      const inside = index - number - before - 1;
      if (inside < level.total) return level.at(inside);
      before += level.total;
    }
    const number = index - before;
    return { row: this.rows.get(number) ?? null, level: this, number };
  }

  /**
   * Returns the index of a row of `level` in the flat list, or -1 if that level is not expanded.
   */
  indexOf(level: TreeLevel, number: number): number {
    let before = 0;
    for (const child of this.open) {
      if (level === this && child.number >= number) break;
      const inside = level === this ? -1 : child.level.indexOf(level, number);
      if (inside >= 0) return child.number + before + 1 + inside;
      before += child.level.total;
    }
    return level === this ? number + before : -1;
  }

  addRows({ rows, offset, rowCount, keyCount }: TreeResponse): void {
    this.rowCount = rowCount;
    this.keyCount = keyCount;
    if (this.rows.size + rows.length > CACHED_ROWS_MAX) this.#evictDistantRows(offset);
    rows.forEach((row, i) => this.rows.set(offset + i, row));
  }

  #evictDistantRows(from: number): void {
    for (const number of this.rows.keys()) {
      if (Math.abs(number - from) > CACHED_ROWS_MAX / 4) this.rows.delete(number);
    }
  }
}

/** The parameters that all levels share. */
export interface TreeQuery {
  /** The current folder. Labels and searches are relative to it. */
  readonly folder: Uint8Array;
  readonly prefix: Uint8Array;
  readonly glob: Uint8Array;
  /** Empty for a flat list without folders. */
  readonly delimiter: string;
}

export class TreeRows {
  readonly query: TreeQuery;
  readonly root: TreeLevel;
  /** 0 until the first response arrives. */
  revision = 0;
  hidesSome = false;
  /** The counts are not final yet. */
  isCounting = false;
  readonly #fetch: FetchTree;

  constructor(fetchTree: FetchTree, query: TreeQuery) {
    this.#fetch = fetchTree;
    this.query = query;
    this.root = new TreeLevel(query.prefix, 0);
  }

  get total(): number {
    return this.root.total;
  }

  /**
   * Loads the first rows at `revision`, or at the latest if 0. If `isCounting` is then set, call
   * `count`.
   */
  async begin(revision: number): Promise<void> {
    const response = await this.#load(this.root, { revision, early: true });
    this.revision = response.revision;
    this.hidesSome = response.hidesSome;
    this.isCounting = response.counting;
  }

  async count(): Promise<void> {
    await this.#load(this.root, {});
    this.isCounting = false;
  }

  /**
   * Loads a window that starts at the first missing row in `[lo, hi)`. Returns false if none is
   * missing.
   */
  async fill(lo: number, hi: number): Promise<boolean> {
    for (let index = Math.max(0, lo); index < Math.min(hi, this.total); index++) {
      const { row, level, number } = this.root.at(index);
      if (row !== null) continue;
      await this.#load(level, { offset: number });
      return true;
    }
    return false;
  }

  async expand({ row, level, number }: VisibleTreeRow): Promise<void> {
    if (row === null || row.keys === 0 || this.#openCount(this.root) >= OPEN_MAX) return;
    if (level.open.some((one) => one.number === number)) return;
    const inside = new TreeLevel(row.name, level.depth + 1);
    await this.#load(inside, {});
    if (level.open.some((one) => one.number === number)) return;
    level.open = [...level.open, { number, level: inside }].sort((a, b) => a.number - b.number);
  }

  /** Expands each folder that is the only row of its level. */
  async expandSingleChildren(): Promise<void> {
    let level: TreeLevel | undefined = this.root;
    while (level?.rowCount === 1 && level.depth < AUTO_EXPAND_DEPTH_MAX) {
      await this.expand(level.at(0));
      level = level.open[0]?.level;
    }
  }

  collapse({ level, number }: VisibleTreeRow): void {
    level.open = level.open.filter((one) => one.number !== number);
  }

  /** Returns the number of the row with this name, or of the next row. */
  async find(level: TreeLevel, name: Uint8Array): Promise<number> {
    return (await this.#load(level, { from: name })).offset;
  }

  /**
   * Expands the ancestors of a key or folder, and returns its index, or -1 if it is not in the
   * tree.
   */
  async reveal(key: Uint8Array): Promise<number> {
    let level: TreeLevel | null = this.root;
    while (level !== null && beginsWith(key, level.prefix)) {
      const name = this.#nameIn(level, key);
      const number = await this.find(level, name);
      const row = level.rows.get(number) ?? null;
      if (row === null || !equalBytes(row.name, name)) return -1;
      if (row.keys === 0 || equalBytes(name, key)) return this.root.indexOf(level, number);
      await this.expand({ row, level, number });
      level = this.levelOf(name, level);
    }
    return -1;
  }

  /** Returns the name of the row in this level that is, or contains, the key. */
  #nameIn({ prefix }: TreeLevel, key: Uint8Array): Uint8Array {
    const { delimiter } = this.query;
    if (delimiter === '') return key;
    const at = toByteString(key).indexOf(delimiter, prefix.length);
    return at < 0 ? key : key.subarray(0, at + delimiter.length);
  }

  /** Returns this tree at the latest revision, or null if the revision has not changed. */
  async reload(): Promise<TreeRows | null> {
    const next = new TreeRows(this.#fetch, this.query);
    const { revision, hidesSome } = await next.#load(next.root, {});
    if (revision === this.revision) return null;
    next.revision = revision;
    next.hidesSome = hidesSome;
    await next.#restoreExpanded(next.root, this.root);
    return next;
  }

  /** Returns the level for a prefix, or null if it is not expanded. */
  levelOf(prefix: Uint8Array, within = this.root): TreeLevel | null {
    if (equalBytes(within.prefix, prefix)) return within;
    for (const { level } of within.open) {
      const found = this.levelOf(prefix, level);
      if (found !== null) return found;
    }
    return null;
  }

  async #restoreExpanded(level: TreeLevel, before: TreeLevel): Promise<void> {
    for (const { level: old } of before.open) {
      const number = await this.find(level, old.prefix);
      const row = level.rows.get(number);
      if (row === undefined || !equalBytes(row.name, old.prefix)) continue;
      await this.expand({ row, level, number });
      const inside = level.open.find((one) => one.number === number);
      if (inside !== undefined) await this.#restoreExpanded(inside.level, old);
    }
  }

  #openCount(level: TreeLevel): number {
    return level.open.reduce((sum, one) => sum + 1 + this.#openCount(one.level), 0);
  }

  async #load(level: TreeLevel, request: Partial<TreeRequest>): Promise<TreeResponse> {
    const { glob, delimiter } = this.query;
    const { prefix } = level;
    const { revision } = this;
    const limit = WINDOW_ROWS;
    const response = await this.#fetch({ prefix, glob, delimiter, revision, limit, ...request });
    level.addRows(response);
    return response;
  }
}

/** Returns the row's Preact key. */
export function rowKey({ row, level, number }: VisibleTreeRow): string {
  return row === null ? `${toByteString(level.prefix)} ${number}` : toByteString(row.name);
}
