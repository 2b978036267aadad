/**
 * Copies a key prefix to another cluster, and then replicates every change. Writes are retried
 * while the destination is unavailable. A repeated write changes only revisions, not values.
 *
 * Invariants: memory is bounded by one page of keys, or by the watch's buffer. Each revision of the
 * source becomes one transaction, unless it exceeds the limits of a transaction.
 */
import { concatBytes, prefixRangeEnd } from '@conclave/base';
import {
  DeleteRangeRequest,
  EtcdError,
  type Event,
  EventType,
  KvService,
  PutRequest,
  type RangeResponse,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';
import type { ClusterConnection, RemoteCluster } from './remote-cluster.js';

const PAGE_KEYS = 1_000;
/** The target size of a page. The next limit is estimated from the previous page. */
const PAGE_BYTES = 8 * 1024 * 1024;
/** Members accept 1.5 MiB per request by default. */
const TXN_BYTES = 1024 * 1024;
const ZERO = Uint8Array.of(0);

export interface MirrorOptions {
  readonly prefix: Uint8Array;
  /** Replaces `prefix` at the destination. */
  readonly destPrefix: Uint8Array;
  /** The first revision to replicate. 0 copies the existing keys first. */
  readonly revision: number;
  readonly txnOpsMax: number;
}

export class Mirror {
  /** The number of keys put or deleted so far. */
  total = 0;
  /** The source's revision up to which the mirror is complete; 0 until the initial copy is done. */
  revision = 0;
  readonly #from: ClusterConnection;
  readonly #to: RemoteCluster;
  readonly #options: MirrorOptions;
  #ops: RequestOp[] = [];
  #opsBytes = 0;

  constructor(from: ClusterConnection, to: RemoteCluster, options: MirrorOptions) {
    this.#from = from;
    this.#to = to;
    this.#options = options;
  }

  /** Runs until the source cancels the watch, and returns the reason. */
  async run(): Promise<string> {
    const { revision } = this.#options;
    if (revision > 1) this.revision = revision - 1;
    else this.revision = await this.#copy();
    const request = { ...this.#range, startRevision: this.revision + 1, progressNotify: true };
    for await (const response of (await this.#from.client()).requestWatch(request)) {
      const { canceled, compactRevision, cancelReason, events, header } = response;
      if (canceled) return compactRevision > 0 ? EtcdError.COMPACTED : cancelReason;
      await this.#follow(events);
      // While the watch catches up, the header's revision is ahead of its events.
      const delivered = events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0;
      this.revision = Math.max(this.revision, delivered);
    }
    return 'the connection was closed';
  }

  get #range(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    const { prefix } = this.#options;
    return { key: prefix.length === 0 ? ZERO : prefix, rangeEnd: prefixRangeEnd(prefix) };
  }

  /** Copies all keys at one revision, and returns that revision. */
  async #copy(): Promise<number> {
    const { key: first, rangeEnd } = this.#range;
    let key = first;
    let revision = 0;
    let limit = 100;
    for (;;) {
      const request = { key, rangeEnd, revision, limit };
      const page: RangeResponse = await this.#from.request(KvService.range, request);
      revision ||= page.header?.revision ?? 0;
      let bytes = 1;
      for (const kv of page.kvs) {
        bytes += kv.key.length + kv.value.length;
        await this.#put(kv.key, kv.value);
      }
      await this.#flush();
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) return revision;
      key = concatBytes([last.key, ZERO]);
      const fitting = Math.floor((page.kvs.length * PAGE_BYTES) / bytes);
      limit = Math.max(1, Math.min(PAGE_KEYS, fitting));
    }
  }

  async #follow(events: readonly Event[]): Promise<void> {
    let revision = 0;
    for (const { type, kv } of events) {
      if (kv === null) continue;
      if (kv.modRevision > revision) await this.#flush();
      revision = kv.modRevision;
      if (type === EventType.PUT) await this.#put(kv.key, kv.value);
      else {
        const requestDeleteRange = DeleteRangeRequest.create({ key: this.#destinationKey(kv.key) });
        await this.#add({ request: { $case: 'requestDeleteRange', requestDeleteRange } }, 0);
      }
    }
    await this.#flush();
  }

  #put(key: Uint8Array, value: Uint8Array): Promise<void> {
    const requestPut = PutRequest.create({ key: this.#destinationKey(key), value });
    return this.#add({ request: { $case: 'requestPut', requestPut } }, key.length + value.length);
  }

  #destinationKey(key: Uint8Array): Uint8Array {
    const { prefix, destPrefix } = this.#options;
    return concatBytes([destPrefix, key.subarray(prefix.length)]);
  }

  async #add(op: RequestOp, bytes: number): Promise<void> {
    const isFull = this.#ops.length >= this.#options.txnOpsMax;
    if (isFull || this.#opsBytes + bytes > TXN_BYTES) await this.#flush();
    this.#ops.push(op);
    this.#opsBytes += bytes;
  }

  async #flush(): Promise<void> {
    if (this.#ops.length === 0) return;
    await this.#to.request(KvService.txn, TxnRequest.create({ success: this.#ops }));
    this.total += this.#ops.length;
    this.#ops = [];
    this.#opsBytes = 0;
  }
}
