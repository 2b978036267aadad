/**
 * Tracks the usage of the prefixes that have a quota.
 *
 * Usage is derived from the key index and is never stored. After a prefix is added or the index is
 * loaded, a background task counts the keys in slices, while writes continue. A change to a key
 * that has been counted adjusts the usage, and the task picks up any other change when it reaches
 * that key. The finished count is therefore the same on every member, whatever its timing.
 *
 * Without quotas, the index has no observer and writes do no additional work.
 */
import {
  type ByteString,
  type Scheduler,
  escapeBytes,
  prefixEnd,
  toByteString,
  truncateText,
} from '@conclave/base';
import type { QuotaLimits } from '@conclave/wire';
import { bytesFieldSize, recordSize } from '../encoding/record.js';
import type { KeyHistory } from '../key-index/key-history.js';
import type { IndexObserver, KeyIndex } from '../key-index/key-index.js';
import { lastAtOrBefore } from '../ranges/key-range.js';
import type { KeyRange, StoredVersion } from '../types.js';

export class UsageTracker implements IndexObserver {
  readonly #index: KeyIndex;
  readonly #scheduler: Scheduler;
  readonly #sliceKeys: number;
  #list: readonly PrefixUsage[] = [];
  #prefixes: readonly ByteString[] = [];
  #isIndexLoaded = false;
  #isScheduled = false;
  #isCounted = true;
  #waiting: (() => void)[] = [];

  constructor(index: KeyIndex, scheduler: Scheduler, sliceKeys: number) {
    this.#index = index;
    this.#scheduler = scheduler;
    this.#sliceKeys = sliceKeys;
  }

  /** Sorted by prefix. */
  get list(): readonly PrefixUsage[] {
    return this.#list;
  }

  /** True if the count of every prefix is complete. */
  get isCounted(): boolean {
    return this.#isCounted;
  }

  get(prefix: ByteString): PrefixUsage | null {
    const usage = this.innermost(prefix);
    return usage?.prefix === prefix ? usage : null;
  }

  /** Returns the longest prefix that contains `key`. Its `parent` chain has the others. */
  innermost(key: ByteString): PrefixUsage | null {
    const at = lastAtOrBefore(this.#prefixes, key);
    return at < 0 ? null : enclosing(this.#list[at] as PrefixUsage, key);
  }

  /** Adds a prefix, or replaces its limits. */
  set(limits: QuotaLimits): void {
    const added = new PrefixUsage(limits);
    const existing = this.get(added.prefix);
    if (existing === null) this.#replaceList([...this.#list, added]);
    else existing.limits = limits;
  }

  remove(prefix: ByteString): void {
    this.#replaceList(this.#list.filter((usage) => usage.prefix !== prefix));
  }

  clear(): void {
    this.#replaceList([]);
  }

  /** Discards the counts before the index is replaced. */
  suspend(): void {
    this.#isIndexLoaded = false;
    for (const usage of this.#list) usage.resetCount();
    this.#update();
  }

  /** Starts counting after the index is loaded. */
  resume(): void {
    this.#isIndexLoaded = true;
    this.#update();
  }

  /** Calls `done` in a later event-loop iteration, once `isCounted` is true. */
  whenCounted(done: () => void): void {
    this.#waiting.push(done);
    this.#scheduleSlice();
  }

  added(key: ByteString, version: StoredVersion, history: KeyHistory | undefined): void {
    let usage = this.innermost(key);
    if (usage === null) return;
    const isPut = !version.tombstone;
    const at = history === undefined ? -1 : history.length - 2;
    const replaced = at >= 0 && history?.tombstoneAt(at) === false ? history.stored(at) : null;
    const putBytes = isPut ? liveBytes(key, version) : 0;
    const bytes = putBytes - (replaced === null ? 0 : liveBytes(key, replaced));
    const keys = (isPut ? 1 : 0) - (replaced === null ? 0 : 1);
    const historyBytes = (replaced?.size ?? 0) + (isPut ? 0 : version.size);
    for (; usage !== null; usage = usage.parent) {
      usage.writtenBytes += putBytes;
      if (isPut && usage.lastWriteRevision !== version.main) {
        usage.lastWriteRevision = version.main;
        usage.writes++;
      }
      if (!usage.hasCounted(key)) continue;
      usage.bytes += bytes;
      usage.keys += keys;
      usage.historyBytes += historyBytes;
    }
  }

  cutting(history: KeyHistory, n: number): void {
    let usage = this.innermost(history.key);
    if (usage === null) return;
    const bytes = oldestRecordBytes(history, n);
    for (; usage !== null; usage = usage.parent) {
      if (usage.hasCounted(history.key)) usage.historyBytes -= bytes;
    }
  }

  #replaceList(list: PrefixUsage[]): void {
    list.sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
    let previous: PrefixUsage | null = null;
    for (const usage of list) {
      usage.parent = enclosing(previous, usage.prefix);
      previous = usage;
    }
    this.#list = list;
    this.#prefixes = list.map((usage) => usage.prefix);
    this.#update();
  }

  #update(): void {
    this.#index.observer = this.#isIndexLoaded && this.#list.length > 0 ? this : null;
    this.#isCounted = this.#list.every((usage) => usage.countedTo === null);
    if (!this.#isCounted || this.#waiting.length > 0) this.#scheduleSlice();
  }

  #scheduleSlice(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduler.yieldTo(() => {
      this.#isScheduled = false;
      if (this.#isIndexLoaded) this.#countSlice();
    });
  }

  #countSlice(): void {
    let remaining = this.#sliceKeys;
    for (const usage of this.#list) {
      if (usage.countedTo === null) continue;
      usage.countedTo = this.#index.walk(usage.countedTo, usage.range.end, remaining, (history) => {
        const keys = history.alive ? 1 : 0;
        usage.keys += keys;
        usage.bytes += currentBytes(history);
        usage.historyBytes += oldestRecordBytes(history, history.length - keys);
        remaining--;
        return true;
      });
      if (usage.countedTo !== null) return this.#scheduleSlice();
    }
    this.#isCounted = true;
    // A callback may apply an entry that adds a prefix, which the remaining ones must wait for.
    for (const done of this.#waiting.splice(0)) {
      if (this.#isCounted) done();
      else this.#waiting.push(done);
    }
  }
}

/** Returns the first of `usage` and its parents that contains `key`. */
function enclosing(usage: PrefixUsage | null, key: ByteString): PrefixUsage | null {
  while (usage !== null && !key.startsWith(usage.prefix)) usage = usage.parent;
  return usage;
}

export function oldestRecordBytes(history: KeyHistory, n: number): number {
  let bytes = 0;
  for (let i = 0; i < n; i++) bytes += history.sizeAt(i);
  return bytes;
}

const LABEL_CHARS_MAX = 256;

/** A prefix that has a quota, and its usage, which includes the keys of nested prefixes. */
export class PrefixUsage {
  readonly prefix: ByteString;
  /** The escaped prefix, as a metric label. */
  readonly label: string;
  readonly range: KeyRange;
  limits: QuotaLimits;
  /** The longest other prefix with a quota that contains this one. */
  parent: PrefixUsage | null = null;
  /** `bytes`, `keys` and `historyBytes` cover the keys below this one, or all keys if it is null. */
  countedTo: ByteString | null;
  /** See `liveBytes`. */
  bytes = 0;
  keys = 0;
  /** The record sizes of all other versions. Members differ while they compact. */
  historyBytes = 0;
  /** The revisions that put a key, and the bytes put, since this object was created. */
  writes = 0;
  writtenBytes = 0;
  lastWriteRevision = 0;

  constructor(limits: QuotaLimits) {
    this.limits = limits;
    this.prefix = toByteString(limits.prefix);
    this.label = truncateText(escapeBytes(limits.prefix), LABEL_CHARS_MAX);
    this.range = { key: this.prefix, end: prefixEnd(this.prefix) };
    this.countedTo = this.prefix;
  }

  get hasSizeLimit(): boolean {
    return this.limits.maxBytes > 0 || this.limits.maxKeys > 0;
  }

  hasCounted(key: ByteString): boolean {
    return this.countedTo === null || key < this.countedTo;
  }

  resetCount(): void {
    this.countedTo = this.prefix;
    this.bytes = 0;
    this.keys = 0;
    this.historyBytes = 0;
  }
}

// The size that a key counts towards a quota: the length of the key plus that of its value. It
// excludes the revisions and the lease, so that rewriting a value of the same length never grows a
// prefix. It is derived from the record size in the index, so counting reads no values.

/** `version` must not be a tombstone. This inverts the size computation of `encodeRecord`. */
function liveBytes(key: ByteString, version: StoredVersion): number {
  const { size, create, main, lease } = version;
  const valueField = size - recordSize(key.length, create, main, version.version, 0, lease);
  let length = Math.max(0, valueField - 2);
  while (length > 0 && bytesFieldSize(length) > valueField) length--;
  return key.length + length;
}

/** Returns the size of the key's newest version, or 0 if the key does not exist. */
export function currentBytes(history: KeyHistory | undefined): number {
  if (history === undefined || !history.alive) return 0;
  return liveBytes(history.key, history.stored(history.length - 1));
}
