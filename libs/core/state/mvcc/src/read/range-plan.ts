/**
 * Plans a RangeRequest and selects its rows from the key index. No records are read here.
 *
 * Clients can observe etcd's order of evaluation, so it is preserved:
 *
 * 1. Count all keys in the range that exist at the revision.
 * 2. If there is no filter and the sort order is NONE, truncate to limit + 1 rows. With a sort
 *    target other than KEY, this selects the rows before they are sorted.
 * 3. Apply the filters.
 * 4. Sort. The order NONE means ascending.
 * 5. Truncate to the limit, and set `more` if rows were removed.
 *
 * Ties remain in key order, even in a descending sort.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  type Revision,
  compareBytes,
  fromByteString,
} from '@conclave/base';
import { type RangeRequest, SortOrder, SortTarget } from '@conclave/wire';
import type { KeyHistory } from '../key-index/key-history.js';
import type { KeyIndex } from '../key-index/key-index.js';
import type { KeyGlob } from '../ranges/key-glob.js';
import { keyRangeOf } from '../ranges/key-range.js';
import { encodeRecord, recordSize } from '../encoding/record.js';
import type { StoreState } from '../state.js';
import type { KeyRange } from '../types.js';

export interface RangePlan {
  /** Null if the range is empty. */
  readonly range: KeyRange | null;
  /** True if the request selects a single key. */
  readonly point: boolean;
  /** 0 means no limit. */
  readonly limit: number;
  /** The number of rows to collect, or Infinity. Further keys are only counted. */
  readonly collectMax: number;
  /** True if the response is in ascending key order and needs no sort. */
  readonly natural: boolean;
  readonly target: SortTarget;
  readonly descending: boolean;
  readonly filtered: boolean;
  /** If set, keys that do not match are ignored. */
  readonly glob: KeyGlob | null;
  readonly request: RangeRequest;
}

/** Reports whether the request reads one key at the current revision with no other options. */
export function isPlainGet(request: RangeRequest): boolean {
  if (request.rangeEnd.length > 0 || request.revision > 0) return false;
  if (request.keysOnly || request.countOnly || isFiltered(request)) return false;
  return request.sortOrder === SortOrder.NONE && request.sortTarget === SortTarget.KEY;
}

function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

/** Returns null if the sort order or target is invalid. */
export function planRange(request: RangeRequest, glob: KeyGlob | null = null): RangePlan | null {
  const { sortOrder, sortTarget } = request;
  if (sortOrder < SortOrder.NONE || sortOrder > SortOrder.DESCEND) return null;
  if (sortTarget < SortTarget.KEY || sortTarget > SortTarget.VALUE) return null;
  const filtered = isFiltered(request);
  const descending = sortOrder === SortOrder.DESCEND;
  const natural = sortTarget === SortTarget.KEY && !descending;
  const limit = request.limit > 0 ? request.limit : 0;
  const early = natural || (sortOrder === SortOrder.NONE && !filtered);
  let collectMax = limit > 0 && early ? limit + 1 : Number.POSITIVE_INFINITY;
  if (request.countOnly) collectMax = 0;
  return {
    range: keyRangeOf(request.key, request.rangeEnd),
    point: request.rangeEnd.length === 0,
    limit,
    collectMax,
    natural,
    target: sortTarget,
    descending,
    filtered,
    glob,
    request,
  };
}

/** A selected version. */
export interface RangeRow {
  readonly key: ByteString;
  readonly main: Revision;
  readonly sub: number;
  readonly create: Revision;
  readonly version: number;
  readonly lease: bigint;
  /** The size of its record. */
  readonly size: number;
  /** Set for sorting by value. */
  value: Uint8Array | null;
}

/** Extra rows that a descending selection by key accumulates before it is trimmed. */
const SLACK = 1024;

/** Collects the rows that a plan selects at one revision. Visit histories in key order. */
export class RangeSelection {
  /** The number of live keys in the range. */
  count = 0;
  rows: RangeRow[] = [];
  readonly #plan: RangePlan;
  readonly #revision: Revision;
  readonly #sub: number;
  #collected = 0;

  /** Of the changes in `revision`, only those before `sub` are visible. */
  constructor(plan: RangePlan, revision: Revision, sub: number) {
    this.#plan = plan;
    this.#revision = revision;
    this.#sub = sub;
  }

  get collecting(): boolean {
    return this.#collected < this.#plan.collectMax;
  }

  /**
   * Visits up to `max` keys of the plan's range, starting at `from`. Keys after the last collected
   * row are only counted, in up to `leavesMax` leaves. Returns the key to continue from, or null.
   */
  advance(index: KeyIndex, from: ByteString, max: number, leavesMax = max): ByteString | null {
    const { point, range, glob } = this.#plan;
    if (point) {
      const history = index.get(from);
      if (history !== undefined) this.visit(history);
      return null;
    }
    const end = range?.end ?? null;
    let uncollected: ByteString | null = null;
    const visit = (history: KeyHistory): boolean => {
      // The tree's counts hold only for all keys and for complete revisions.
      if (this.collecting || glob !== null || this.#sub !== Infinity) this.visit(history);
      else uncollected = history.key;
      return uncollected === null;
    };
    const since = this.#sub === Infinity ? this.#revision : this.#revision - 1;
    const next = index.walk(from, end, max, visit, since);
    if (uncollected === null) return next;
    const rest = index.count(uncollected, end, this.#revision, leavesMax);
    this.count += rest.count;
    return rest.next;
  }

  visit(history: KeyHistory): void {
    const revision = this.#revision;
    const i =
      this.#sub === Infinity ? history.aliveAt(revision) : history.aliveBefore(revision, this.#sub);
    if (i < 0) return;
    if (this.#plan.glob !== null && !this.#plan.glob.matches(history.key)) return;
    this.count++;
    if (this.#collected >= this.#plan.collectMax) return;
    const main = history.mainAt(i);
    const create = history.createAt(i);
    if (this.#plan.filtered && !passes(this.#plan.request, main, create)) return;
    this.#collected++;
    this.rows.push({
      key: history.key,
      main,
      sub: history.subAt(i),
      create,
      version: history.versionAt(i),
      lease: history.leaseAt(i),
      size: history.sizeAt(i),
      value: null,
    });
    this.#trim();
  }

  /** Removes and returns the rows collected so far. */
  take(): RangeRow[] {
    const rows = this.rows;
    this.rows = [];
    return rows;
  }

  /** A limited, descending read by key needs only the last rows. */
  get keepsLastRows(): boolean {
    const { descending, target, limit } = this.#plan;
    return descending && target === SortTarget.KEY && limit > 0;
  }

  #trim(): void {
    if (!this.keepsLastRows) return;
    const keep = this.#plan.limit + 1;
    if (this.rows.length >= 2 * keep + SLACK) this.rows.splice(0, this.rows.length - keep);
  }
}

function passes(request: RangeRequest, main: Revision, create: Revision): boolean {
  if (request.minModRevision !== 0 && main < request.minModRevision) return false;
  if (request.maxModRevision !== 0 && main > request.maxModRevision) return false;
  if (request.minCreateRevision !== 0 && create < request.minCreateRevision) return false;
  return request.maxCreateRevision === 0 || create <= request.maxCreateRevision;
}

/** Returns the comparator for a plan. It does not break ties, so the sort must be stable. */
export function rowOrder(plan: RangePlan): (a: RangeRow, b: RangeRow) => number {
  const sign = plan.descending ? -1 : 1;
  switch (plan.target) {
    case SortTarget.VERSION:
      return (a, b) => sign * (a.version - b.version);
    case SortTarget.CREATE:
      return (a, b) => sign * (a.create - b.create);
    case SortTarget.MOD:
      return (a, b) => sign * (a.main - b.main);
    case SortTarget.VALUE:
      return (a, b) => sign * compareBytes(a.value as Uint8Array, b.value as Uint8Array);
    default:
      return (a, b) => (a.key < b.key ? -sign : a.key > b.key ? sign : 0);
  }
}

/**
 * Encodes a `keys_only` KeyValue from the index. It has the lease, as up to etcd 3.6, because clients
 * such as Vitess recognize locks by it.
 */
export function keyOnly(bodies: StoreState['bodies'], row: RangeRow): Uint8Array {
  const { key, create, main, version, lease } = row;
  return encodeRecord(bodies, fromByteString(key), create, main, version, EMPTY_BYTES, lease);
}

export function keyOnlySize({ key, create, main, version, lease }: RangeRow): number {
  return recordSize(key.length, create, main, version, 0, lease);
}
