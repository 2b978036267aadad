/**
 * Copies keys into another cluster and goes on with every change. What was written is written again
 * after a lost answer, which changes nothing but revisions, so a destination that is away for a
 * while is waited for.
 *
 * Invariants: one page of keys or one response of the watch is held at a time; a revision of the
 * source is one transaction there, unless it is larger than one may be.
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
import type { ClusterConnection } from './cluster-connection.js';
import type { Side } from './remote-cluster.js';

const PAGE_KEYS = 1_000;
/** Aimed at: the next page is as many keys as the last one lets expect in so many bytes. */
const PAGE_BYTES = 8 * 1024 * 1024;
/** Members take 1.5 MiB by default. */
const TXN_BYTES = 1024 * 1024;
const ZERO = Uint8Array.of(0);

export interface MirrorOptions {
  readonly prefix: Uint8Array;
  /** What stands in its place over there. */
  readonly destPrefix: Uint8Array;
  /** Changes from this revision on; 0: all keys there are, and then the changes. */
  readonly revision: number;
  readonly txnOpsMax: number;
}

export class Mirror {
  /** Keys put and deleted. */
  total = 0;
  /** All up to it is there; 0: not all there were at the start. */
  revision = 0;
  readonly #from: ClusterConnection;
  readonly #to: Side;
  readonly #options: MirrorOptions;
  #ops: RequestOp[] = [];
  #opsBytes = 0;

  constructor(from: ClusterConnection, to: Side, options: MirrorOptions) {
    this.#from = from;
    this.#to = to;
    this.#options = options;
  }

  /** Resolves when the source has ended the watch, with its reason. */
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

  /** All keys at one revision, which is answered. */
  async #copy(): Promise<number> {
    const { key: first, rangeEnd } = this.#range;
    let key = first;
    let revision = 0;
    let limit = 100;
    for (;;) {
      const request = { key, rangeEnd, revision, limit };
      const page: RangeResponse = await this.#from.ask(KvService.range, request);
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
        const requestDeleteRange = DeleteRangeRequest.create({ key: this.#moved(kv.key) });
        await this.#add({ request: { $case: 'requestDeleteRange', requestDeleteRange } }, 0);
      }
    }
    await this.#flush();
  }

  #put(key: Uint8Array, value: Uint8Array): Promise<void> {
    const requestPut = PutRequest.create({ key: this.#moved(key), value });
    return this.#add({ request: { $case: 'requestPut', requestPut } }, key.length + value.length);
  }

  #moved(key: Uint8Array): Uint8Array {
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
    await this.#to.ask(KvService.txn, TxnRequest.create({ success: this.#ops }));
    this.total += this.#ops.length;
    this.#ops = [];
    this.#opsBytes = 0;
  }
}
