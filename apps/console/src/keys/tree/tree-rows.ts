/**
 * The rows of the tree as they stand below each other: a level, with the levels of open folders in between.
 * Only what is looked at is known, however many there are.
 *
 * All of it is of one revision. `renewed` makes the same of another one, with the same folders open.
 */
import { equalBytes, toByteString } from '@conclave/base';
import { beginsWith } from '@conclave/diff-export';
import type { TreeRequest, TreeResponse, TreeRow } from '@conclave/wire';

/** Rows in one answer: some screens of them. */
const WINDOW_ROWS = 200;
/** Of one level; beyond it those far from where one looks are forgotten. */
const CACHED_ROWS_MAX = 5_000;
const OPEN_MAX = 50;
/** Folders in folders that open by themselves. */
const AUTO_EXPAND_DEPTH_MAX = 8;

export type FetchTree = (request: Partial<TreeRequest>) => Promise<TreeResponse>;

export interface VisibleTreeRow {
  /** Null: not known yet. */
  readonly row: TreeRow | null;
  readonly level: TreeLevel;
  /** In its level. */
  readonly number: number;
}

/** The rows below one prefix, and its open folders. */
export class TreeLevel {
  readonly prefix: Uint8Array;
  /** 0: the outermost. */
  readonly depth: number;
  rowCount = 0;
  keyCount = 0;
  readonly rows = new Map<number, TreeRow>();
  /** By the numbers of their rows, ascending. */
  open: { readonly number: number; readonly level: TreeLevel }[] = [];

  constructor(prefix: Uint8Array, depth: number) {
    this.prefix = prefix;
    this.depth = depth;
  }

  /** Rows on the screen: also those of open folders. */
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

  /** Where a row of `level` stands; -1: that level is not open. */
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

/** What all levels have in common. */
export interface TreeQuery {
  /** Names are told from its end on; what is searched begins with it. */
  readonly folder: Uint8Array;
  readonly prefix: Uint8Array;
  readonly glob: Uint8Array;
  /** Empty: there are no folders. */
  readonly delimiter: string;
}

export class TreeRows {
  readonly query: TreeQuery;
  readonly root: TreeLevel;
  /** 0: nothing was answered yet. */
  revision = 0;
  hidesSome = false;
  /** The counts are still on their way. */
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

  /** The first rows, at a revision; 0: the newest. They may come before the counts: then `count` follows. */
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

  /** Asks for the first rows of `[lo, hi)` that are not known. False: all are. */
  async fill(lo: number, hi: number): Promise<boolean> {
    for (let index = Math.max(0, lo); index < Math.min(hi, this.total); index++) {
      const { row, level, number } = this.root.at(index);
      if (row !== null) continue;
      await this.#load(level, { offset: number });
      return true;
    }
    return false;
  }

  /** Opens the folder in its place. */
  async expand({ row, level, number }: VisibleTreeRow): Promise<void> {
    if (row === null || row.keys === 0 || this.#openCount(this.root) >= OPEN_MAX) return;
    if (level.open.some((one) => one.number === number)) return;
    const inside = new TreeLevel(row.name, level.depth + 1);
    await this.#load(inside, {});
    if (level.open.some((one) => one.number === number)) return;
    level.open = [...level.open, { number, level: inside }].sort((a, b) => a.number - b.number);
  }

  /** A folder that has nothing beside it says little: it opens by itself. */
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

  /** The row of this name, or the first behind it. */
  async find(level: TreeLevel, name: Uint8Array): Promise<number> {
    return (await this.#load(level, { from: name })).offset;
  }

  /** Opens the folders around a key or folder, and answers where it stands; -1: it is not here. */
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

  /** Of the key, or of the folder that it is in. */
  #nameIn({ prefix }: TreeLevel, key: Uint8Array): Uint8Array {
    const { delimiter } = this.query;
    if (delimiter === '') return key;
    const at = toByteString(key).indexOf(delimiter, prefix.length);
    return at < 0 ? key : key.subarray(0, at + delimiter.length);
  }

  /** The same at the newest revision; null: that is this one. */
  async reload(): Promise<TreeRows | null> {
    const next = new TreeRows(this.#fetch, this.query);
    const { revision, hidesSome } = await next.#load(next.root, {});
    if (revision === this.revision) return null;
    next.revision = revision;
    next.hidesSome = hidesSome;
    await next.#restoreExpanded(next.root, this.root);
    return next;
  }

  /** The level below the same prefix; null: it is not open here. */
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

/** A name for lists: keys are bytes. */
export function rowKey({ row, level, number }: VisibleTreeRow): string {
  return row === null ? `${toByteString(level.prefix)} ${number}` : toByteString(row.name);
}
