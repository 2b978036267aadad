/**
 * Refuses a write that needs more memory than its size shows, and more than is free: a wide transaction, a
 * large range delete or a large v2 event.
 *
 * The costs are near the least that was measured, so that a request that fits is not refused. The status is
 * INVALID_ARGUMENT, which no client retries. No alarm is raised, because smaller requests still fit.
 */
import { Random, Status } from '@conclave/base';
import { DEFAULT_MESSAGE_BYTES, type MemoryLedger, memoryShare } from '@conclave/memory';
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
  SMALL_DELETE_BYTES,
} from '@conclave/wire';
import type { Access } from '../auth/access.js';
import type { UnaryCall } from '../call/unary-call.js';
import { API_DEFAULTS, type ApiOptions } from '../options.js';
import { REQUEST_COPIES } from './member-ledger.js';

/** The heap for the parts of a transaction, in bytes. */
export const TXN_HEAP = { decoded: 300, range: 700, put: 550, deleteRange: 70 };
/** Writes run one at a time, so a transaction that waits holds only this. */
const PENDING_HEAP = { ...TXN_HEAP, put: 0, deleteRange: 0 };
/** A smaller transaction has too few operations to matter, so it is not scanned. */
const SCANNED_BYTES_MIN = 2 * 1024;
/** A lighter transaction is covered by the memory that its call has taken. */
const COUNTED_HEAP_BYTES_MIN = 64 * 1024;
/** Wide transactions share this part of what is free, unless one runs alone. */
const TXNS_SHARE = 1 / 2;
/** The same for large events. Each is slow to apply, and renewals wait behind all that are admitted. */
const EVENTS_SHARE = 1 / 4;
/** The same for small deletes, which are never too large. Together, they can fill the queue to RocksDB. */
const SMALL_DELETES_SHARE = 1 / 4;
/** They get this much even on a full member, where several clients may be freeing memory. */
const SMALL_DELETES_BYTES_MIN = 8 * 2 ** 20;
/** A delete that needs less than this part of what is free is not examined or counted. */
const UNCOUNTED_DELETE_SHARE = 1 / 1_024;
/** Below this part of the heap for stored data, the keys of a delete cannot keep the member full. */
const FILLED_HEAP_SHARE = 1 / 2;

/** Its quoted values, the event, two forms of the response, its row, and three copies in RocksDB. */
const EVENT_COPIES = 8;

/** In addition to the key itself: 18 bytes in the index, and 13 until the write reaches RocksDB. */
const DELETED_KEY_BYTES = 31;
/** An unpacked key is an object, whose list of versions may be copied to add the tombstone. */
const OBJECT_KEY_BYTES = 80;
/** Measured. It covers the replaced buffers of the index, and the rows on their way to RocksDB. */
const DELETE_OVERHEAD = 1.8;
/** The advised part of the largest delete, which still fits when the tombstones have taken some memory. */
const ADVISED_SHARE = 1 / 4;

type Delete =
  | { readonly type: 'delete-range'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest };

interface CountedRange extends KeyRange {
  /** Its live keys. */
  readonly count: number;
}

export class WriteMemory {
  readonly #machine: Machine;
  readonly #options: ApiOptions;
  readonly #access: Access;
  readonly #ledger: MemoryLedger;
  /** The unfinished deletes that have taken memory. */
  #deletes = 0;

  constructor(machine: Machine, options: ApiOptions, access: Access, ledger: MemoryLedger) {
    this.#machine = machine;
    this.#options = options;
    this.#access = access;
    this.#ledger = ledger;
  }

  /** If the request does not fit, ends the call and returns false. It does not decode the request. */
  admit(call: UnaryCall): boolean {
    const { request } = call;
    if (request.length < SCANNED_BYTES_MIN || call.row.path !== KvService.txn.path) return true;
    try {
      this.#admitTxn(call, weighTxn(request, TXN_HEAP));
    } catch (error) {
      // The method reports the error, because it also scans the request before it decodes it.
      if (!(error instanceof DecodeError)) throw error;
    }
    return !call.isFinished;
  }

  /** Like `admit`, for the keys that the range deletes in any branch of a write cover now. */
  admitDeletes(call: UnaryCall, write: Delete): boolean {
    const machine = this.#machine;
    const ranges = deletedRanges(write);
    if (ranges.length === 0) return true;
    const counted = this.#count(ranges);
    const keys = counted.reduce((sum, { count }) => sum + count, 0);
    const freeBytes = this.#freeForDeletes;
    const countedBytesMin = Math.max(COUNTED_HEAP_BYTES_MIN, UNCOUNTED_DELETE_SHARE * freeBytes);
    if (keys * deletedKeyBytes(machine.store.index.keyLengthMax, 1) < countedBytesMin) return true;
    const { keyLength, bytesPerKey } = this.#sample(counted, keys);
    const bytes = Math.ceil(keys * bytesPerKey);
    if (bytes < countedBytesMin) return true;
    const smallKeys = smallDeleteKeys(keyLength);
    const isSmall = keys <= smallKeys;
    const keysMax = freeBytes / bytesPerKey;
    const allKeys =
      keys + machine.store.unwrittenDeletions + this.#ledger.setAsideBytes / bytesPerKey;
    const sharedBytes = Math.max(SMALL_DELETES_BYTES_MIN, SMALL_DELETES_SHARE * freeBytes);
    const hasTurn = this.#deletes === 0 || allKeys * bytesPerKey <= sharedBytes;
    if (isSmall ? hasTurn : allKeys <= keysMax) {
      const release = this.#ledger.setAside(bytes);
      this.#deletes++;
      call.onFinished(() => {
        this.#deletes--;
        release();
      });
      return true;
    }
    // A write without permission fails later. It must not reveal the number of keys.
    if (this.#access.checkKeys(call.scope.headers, write.type, write.request) !== null) return true;
    if (isSmall || keys <= keysMax) {
      // It fits once the earlier deletes have been written.
      call.end(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
      return false;
    }
    const advised = Math.max(1, Math.floor((ADVISED_SHARE * keysMax) / smallKeys));
    call.end(
      Status.INVALID_ARGUMENT,
      `${DELETE_TOO_LARGE}: the member has too little memory to delete ${keys} keys at once; ` +
        `run conclavectl del with --batch-and-compact, or delete about ${advised * smallKeys} keys at a time and compact the history`,
    );
    return false;
  }

  /**
   * Like `admit`, for a write that creates an event, which can be much larger than its request. Returns a
   * function that releases its memory, or null if it has ended the call.
   */
  admitEvent(call: UnaryCall, eventBytes: number): (() => void) | null {
    const bytes = EVENT_COPIES * eventBytes;
    if (this.#ledger.fits({ heapBytes: 0, nativeBytes: bytes }))
      return this.#setAside(call, bytes, EVENTS_SHARE);
    call.end(Status.INVALID_ARGUMENT, EtcdError.REQUEST_TOO_LARGE);
    return null;
  }

  #admitTxn(call: UnaryCall, heapBytes: number): void {
    const [ledger, body] = [this.#ledger, call.request];
    const { free } = ledger;
    const footprint = { heapBytes, nativeBytes: REQUEST_COPIES * body.length };
    if (memoryShare(free, footprint) > 1) {
      // The method returns etcd's exact error for this one, without decoding it.
      if (exceedsTxnOperations(body, this.#options.maxTxnOps)) return;
      const isWide = exceedsTxnOperations(body, API_DEFAULTS.maxTxnOps);
      const error = isWide ? EtcdError.TOO_MANY_OPERATIONS : EtcdError.REQUEST_TOO_LARGE;
      if ((isWide || body.length > DEFAULT_MESSAGE_BYTES) && !ledger.fits(footprint))
        return call.end(Status.INVALID_ARGUMENT, error);
    }
    const heldBytes = heapBytes < COUNTED_HEAP_BYTES_MIN ? 0 : weighTxn(body, PENDING_HEAP);
    if (heldBytes < COUNTED_HEAP_BYTES_MIN) return;
    const release = this.#setAside(call, heldBytes, TXNS_SHARE);
    if (release !== null) call.onFinished(release);
  }

  #setAside(call: UnaryCall, bytes: number, shareMax: number): (() => void) | null {
    const { free, setAsideBytes } = this.#ledger;
    const all = { heapBytes: setAsideBytes + bytes, nativeBytes: 0 };
    if (setAsideBytes === 0 || memoryShare(free, all) <= shareMax)
      return this.#ledger.setAside(bytes);
    call.end(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
    return null;
  }

  /** The keys of the last delete outlast a compaction. If they filled the heap, no write could follow it. */
  get #freeForDeletes(): number {
    const { totalBytes, heapBytes } = this.#ledger.free;
    const stored = { heapBytes: this.#machine.footprint.heapBytes, nativeBytes: 0 };
    const fillsHeap = this.#ledger.stateShare(stored) > FILLED_HEAP_SHARE;
    return fillsHeap ? Math.min(totalBytes, heapBytes) : totalBytes;
  }

  /** Returns the parts of the ranges that have keys, without overlaps. */
  #count(ranges: readonly KeyRange[]): CountedRange[] {
    const { index } = this.#machine.store;
    return [...new RangeSet(ranges).within({ key: '', end: null })]
      .map(({ key, end }) => ({ key, end, count: index.countLive(key, end) }))
      .filter(({ count }) => count > 0);
  }

  /** Returns the averages for a sample of the live keys. They are exact for a small delete. */
  #sample(
    ranges: readonly CountedRange[],
    keys: number,
  ): { keyLength: number; bytesPerKey: number } {
    const stride = Math.ceil(keys / SMALL_DELETE_KEYS);
    // Equal gaps would find only one of the kinds of keys that alternate.
    const random = new Random(keys);
    let [keyBytes, objects] = [0, 0];
    for (const range of ranges) {
      const sampled = { keys: 0, keyBytes: 0, objects: 0 };
      this.#machine.store.index.sampleLive(range.key, range.end, ({ key, length }) => {
        sampled.keys++;
        sampled.keyBytes += key.length;
        if (length > PACKED_VERSIONS_MAX) sampled.objects++;
        return random.below(2 * stride - 1);
      });
      keyBytes += (range.count * sampled.keyBytes) / sampled.keys;
      objects += (range.count * sampled.objects) / sampled.keys;
    }
    const keyLength = keyBytes / keys;
    return { keyLength, bytesPerKey: deletedKeyBytes(keyLength, objects / keys) };
  }
}

/** `objectShare` is the part of the keys that is not packed. */
function deletedKeyBytes(keyLength: number, objectShare: number): number {
  return DELETE_OVERHEAD * (DELETED_KEY_BYTES + keyLength + objectShare * OBJECT_KEY_BYTES);
}

/** Returns how many keys of this length a delete may always have. */
function smallDeleteKeys(keyLength: number): number {
  // The tolerance is for the rounding of an average.
  const fitting = Math.floor((SMALL_DELETE_BYTES + 1) / keyLength);
  return Math.max(1, Math.min(SMALL_DELETE_KEYS, fitting));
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
