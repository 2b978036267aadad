/**
 * Refuses a single request that would exhaust this member's memory.
 *
 * The costs are near the least that was measured, so that a request that fits is not refused. The status is
 * INVALID_ARGUMENT, which no client retries. No alarm is raised, because smaller requests still fit.
 */
import {
  ETCD_DEFAULTS,
  type Footprint,
  type MemoryCapacity,
  type Probe,
  Status,
  UNLIMITED_MEMORY,
  memoryShare,
  residentBytes,
} from '@conclave/base';
import { type KeyRange, PACKED_VERSIONS_MAX, RangeSet, keyRangeOf } from '@conclave/mvcc';
import type { Machine } from '@conclave/statemachine';
import {
  DELETE_TOO_LARGE,
  DecodeError,
  type DeleteRangeRequest,
  EtcdError,
  KvService,
  SMALL_DELETE_KEYS,
  type TxnRequest,
  exceedsTxnOperations,
  weighTxn,
} from '@conclave/wire';
import type { Access } from '../auth/access.js';
import type { UnaryCall } from '../call/unary-call.js';
import { API_DEFAULTS, type ApiOptions } from '../options.js';

const WARNING_MS = 60_000;
/** The request, the log entry, the stored record and RocksDB's copy exist at the same time. */
const REQUEST_COPIES = 4;
/** The heap for the parts of a transaction, in bytes. */
const TXN_HEAP = { decoded: 200, range: 800, put: 650, deleteRange: 170 };
/** A smaller transaction has too few operations to matter, so it is not scanned. */
const SCANNED_BYTES_MIN = 64 * 1024;
/** The largest gRPC message that etcd accepts by default. */
const DEFAULT_MESSAGE_BYTES = ETCD_DEFAULTS.maxRequestBytes + 512 * 1024;

/** In addition to the key itself: 18 bytes in the index, and 13 until the write reaches RocksDB. */
const DELETED_KEY_BYTES = 31;
/** An unpacked key is an object, whose list of versions may be copied to add the tombstone. */
const OBJECT_KEY_BYTES = 80;
/** Measured. It covers the replaced buffers of the index, and the rows on their way to RocksDB. */
const DELETE_OVERHEAD = 1.8;
/** The keys from which the average cost is estimated. This bounds the time of the check. */
const SAMPLED_KEYS = 1_024;
/** The advised part of the largest delete, which still fits when the tombstones have taken some memory. */
const ADVISED_SHARE = 1 / 4;

type Delete =
  | { readonly type: 'delete-range'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest };

export class RequestMemory {
  readonly #machine: Machine;
  readonly #options: ApiOptions;
  readonly #access: Access;
  readonly #probe: Probe;
  readonly #nowMs: () => number;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(
    machine: Machine,
    options: ApiOptions,
    access: Access,
    probe: Probe,
    nowMs: () => number,
  ) {
    this.#probe = probe;
    this.#nowMs = nowMs;
    this.#machine = machine;
    this.#options = options;
    this.#access = access;
  }

  /** Returns the error for a request of this size, or null. It needs no part of the request. */
  checkSize(bytes: number): string | null {
    if (bytes <= DEFAULT_MESSAGE_BYTES) return null;
    const footprint = { heapBytes: 0, nativeBytes: REQUEST_COPIES * bytes };
    return this.#check(EtcdError.REQUEST_TOO_LARGE, footprint);
  }

  /** If the request does not fit, ends the call and returns false. It does not decode the request. */
  admit(call: UnaryCall): boolean {
    const { request } = call;
    if (request.length < SCANNED_BYTES_MIN) return true;
    const isTxn = call.row.path === KvService.txn.path;
    const error = this.checkSize(request.length) ?? (isTxn ? this.#checkTxn(request) : null);
    if (error !== null) call.end(Status.INVALID_ARGUMENT, error);
    return error === null;
  }

  /** Like `admit`, for the keys that the range deletes in any branch of a write cover now. */
  admitDeletes(call: UnaryCall, write: Delete): boolean {
    const machine = this.#machine;
    if (machine.store.index.size <= SMALL_DELETE_KEYS) return true;
    const ranges = deletedRanges(write);
    if (ranges.length === 0) return true;
    const freeBytes = this.#free.totalBytes / DELETE_OVERHEAD;
    const { keys, largest } = this.#count(ranges);
    if (keys <= SMALL_DELETE_KEYS) return true;
    const keysMax = freeBytes / this.#bytesPerKey(largest);
    if (keys + machine.store.unwrittenDeletions <= keysMax) return true;
    // A write without permission fails later. It must not reveal the number of keys.
    if (this.#access.checkKeys(call.scope.headers, write.type, write.request) !== null) return true;
    if (keys <= keysMax) {
      // It fits once the earlier deletes have been written.
      call.end(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
      return false;
    }
    const advised = Math.max(1, Math.floor((ADVISED_SHARE * keysMax) / SMALL_DELETE_KEYS));
    call.end(
      Status.INVALID_ARGUMENT,
      `${DELETE_TOO_LARGE}: the member has too little memory to delete ${keys} keys at once; ` +
        `run conclavectl del with --batch-and-compact, or delete about ${advised * SMALL_DELETE_KEYS} keys at a time and compact the history`,
    );
    return false;
  }

  #checkTxn(body: Uint8Array): string | null {
    try {
      const heapBytes = weighTxn(body, TXN_HEAP);
      const footprint = { heapBytes, nativeBytes: REQUEST_COPIES * body.length };
      if (memoryShare(this.#free, footprint) <= 1) return null;
      // The method returns etcd's exact error for this one, without decoding it.
      if (exceedsTxnOperations(body, this.#options.maxTxnOps)) return null;
      if (exceedsTxnOperations(body, API_DEFAULTS.maxTxnOps))
        return this.#check(EtcdError.TOO_MANY_OPERATIONS, footprint);
      if (body.length <= DEFAULT_MESSAGE_BYTES) return null;
      return this.#check(EtcdError.REQUEST_TOO_LARGE, footprint);
    } catch (error) {
      // The method reports the error, because it also scans the request before it decodes it.
      if (error instanceof DecodeError) return null;
      throw error;
    }
  }

  /** Clients compare the error with etcd's text, so the log has the cause. */
  #check(etcdError: string, footprint: Footprint): string | null {
    const free = this.#free;
    if (memoryShare(free, footprint) <= 1) return null;
    if (this.#nowMs() - this.#warnedMs < WARNING_MS) return etcdError;
    this.#warnedMs = this.#nowMs();
    const [needed, available, limit] =
      residentBytes(footprint) > free.totalBytes
        ? [residentBytes(footprint), free.totalBytes, 'the memory limit']
        : [footprint.heapBytes, free.heapBytes, '--max-old-space-size in NODE_OPTIONS'];
    this.#probe.log('warn', 'refused a request that does not fit into memory', {
      'needed-bytes': Math.round(needed),
      'free-bytes': Math.round(available),
      advice: `send smaller requests, or raise ${limit}`,
    });
    return etcdError;
  }

  /** What the stored data leaves. The caches are assumed to fill at the same rate as the capacity. */
  get #free(): MemoryCapacity {
    const capacity = this.#options.memoryCapacity;
    const { idle } = capacity;
    if (idle === undefined) return UNLIMITED_MEMORY;
    const state = this.#machine.footprint;
    const cacheBytes = idle.cacheBytes * Math.min(1, memoryShare(capacity, state));
    // At least one byte, because `memoryShare` divides by these.
    return {
      heapBytes: Math.max(1, idle.heapBytes - state.heapBytes),
      totalBytes: Math.max(1, idle.totalBytes - residentBytes(state) - cacheBytes),
    };
  }

  /** Returns the number of keys in the ranges, and the range with the most. */
  #count(ranges: readonly KeyRange[]): { keys: number; largest: KeyRange } {
    const { index } = this.#machine.store;
    let keys = 0;
    let largest = { key: '', end: '' as string | null, count: 0 };
    for (const { key, end } of new RangeSet(ranges).within({ key: '', end: null })) {
      const count = index.countLive(key, end);
      keys += count;
      if (count > largest.count) largest = { key, end, count };
    }
    return { keys, largest };
  }

  /** Returns the average cost of deleting the keys at the start of a range. */
  #bytesPerKey(range: KeyRange): number {
    const { index } = this.#machine.store;
    let sampled = 0;
    let bytes = 0;
    index.walk(range.key, range.end, SAMPLED_KEYS, ({ key, length }) => {
      sampled++;
      bytes +=
        DELETED_KEY_BYTES + key.length + (length > PACKED_VERSIONS_MAX ? OBJECT_KEY_BYTES : 0);
      return true;
    });
    return bytes / sampled;
  }
}

/** Omits the deletes of single keys, which `TXN_HEAP` covers. */
function deletedRanges(write: Delete, ranges: KeyRange[] = []): KeyRange[] {
  if (write.type === 'delete-range') {
    const { key, rangeEnd } = write.request;
    const range = rangeEnd.length === 0 ? null : keyRangeOf(key, rangeEnd);
    if (range !== null) ranges.push(range);
    return ranges;
  }
  for (const branch of [write.request.success, write.request.failure]) {
    for (const { request } of branch) {
      if (request?.$case === 'requestDeleteRange')
        deletedRanges({ type: 'delete-range', request: request.requestDeleteRange }, ranges);
      else if (request?.$case === 'requestTxn')
        deletedRanges({ type: 'txn', request: request.requestTxn }, ranges);
    }
  }
  return ranges;
}
