/**
 * Sends the same random requests to the MVCC store and to etcd. Compares every response byte for
 * byte, HashKV at random revisions, and finally the complete watch history.
 */
import { Random, toHex } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import {
  CompactionRequest,
  DeleteRangeRequest,
  Event,
  HashKVRequest,
  HashKVResponse,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  SortTarget,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '@conclave/wire';
import type { MvccErrorCode, ReadErrorCode, WriteRequest } from '@conclave/mvcc';
import {
  RandomRequests,
  isReadTxn,
  withoutIgnore,
} from '../../../../libs/core/state/mvcc/src/testing/random-requests.js';
import { StoreHarness } from '../../../../libs/core/state/mvcc/src/testing/store-harness.js';
import type { RawResult, RawClient } from '../testing/clients/raw-client.js';
import { ReferenceEtcd, STOCK_LIMITS } from '../testing/etcd/reference-etcd.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

const REQUESTS = Number(process.env['REQUESTS'] ?? 1_000);
const MINOR = PEER_ETCD.minor;
const SEED = testSeed(process.env);
/** etcd's sort is stable only up to this many rows. */
const STABLE_MAX = 12;

const TEXTS: Readonly<Record<MvccErrorCode, string>> = {
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  'future-revision': 'etcdserver: mvcc: required revision is a future revision',
  'key-not-found': 'etcdserver: key not found',
  'lease-not-found': 'etcdserver: requested lease not found',
  'invalid-sort-option': 'etcdserver: invalid sort option',
};

/** Errors that the API layer returns before a request reaches the store. */
const REFUSED = ['etcdserver: duplicate key given in txn request'];

/**
 * If a transaction has several errors, the store reports the first, as etcd does since 3.6. Earlier
 * versions check all puts before any range.
 */
function hasOtherOrder(request: unknown): boolean {
  if (MINOR >= 6) return false;
  const ops = text(request);
  return ops.includes('"requestPut"') && ops.includes('"requestRange"');
}

/** Splits a response into its header's revision and the rest. */
function split(response: Uint8Array): { revision: number; body: Uint8Array } {
  if (response[0] !== 0x0a) throw new Error('a response must start with its header');
  const length = response[1] as number;
  const header = ResponseHeader.decode(response.subarray(2, 2 + length));
  return { revision: header.revision, body: response.subarray(2 + length) };
}

type Ours = { ok: true; revision: number; body: Uint8Array } | { ok: false; code: ReadErrorCode };

const text = (value: unknown): string =>
  JSON.stringify(value, (_, v: unknown) =>
    v instanceof Uint8Array ? toHex(v) : typeof v === 'bigint' ? `${v}n` : v,
  );

class Differential {
  readonly random = new Random(SEED);
  readonly requests = new RandomRequests(this.random.fork());
  readonly ours = new StoreHarness({
    cacheBytesMax: 1_000,
    retainedHashes: 0,
    rangeSliceRows: 3,
    compactionBatchRows: 2,
  });
  readonly counts: Record<string, number> = {};
  readonly etcd: RawClient;
  #nextLease = 1n;
  #physical = true;
  readonly #compactedRevisions = new Set<number>();
  readonly #compactions = this.random.pick([1, 0.1]);

  constructor(etcd: RawClient) {
    this.etcd = etcd;
    this.requests.anySortInTxn = false;
    // etcd 3.7 omits the lease.
    this.requests.allowsKeysOnly = MINOR < 7;
    this.ours.store.etcd37Responses = MINOR >= 7;
  }

  async step(): Promise<void> {
    const { store } = this.ours;
    this.requests.revision = store.revision;
    this.requests.compactRevision = store.compactRevision;
    this.requests.leases = [...this.ours.leases, 999n];
    const kind = this.random.below(100);
    if (kind < 25) await this.#put();
    else if (kind < 33) await this.#deleteRange();
    else if (kind < 60) await this.#txn(withoutIgnore(this.requests.txn()));
    else if (kind < 65) await this.#txn(this.requests.readTxn());
    else if (kind < 85) await this.#range(this.requests.range());
    else if (kind < 89) await this.#grant();
    else if (kind < 91) await this.#revoke();
    else if (kind < 94) await this.#maybeCompact();
    else await this.#hash();
    this.#maintain();
  }

  /** Randomly commits batches, runs compaction slices and restarts the store. */
  #maintain(): void {
    if (this.random.chance(0.2)) this.ours.flush();
    if (this.random.chance(0.3)) this.ours.store.compactionStep();
    if (!this.random.chance(0.02)) return;
    this.ours.flush();
    this.ours.reopen();
    this.ours.store.etcd37Responses = MINOR >= 7;
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  async #put(): Promise<void> {
    const request = this.requests.put();
    const theirs = await this.etcd.tryCallBytes('/etcdserverpb.KV/Put', PutRequest.encode(request));
    this.#write('put', { type: 'put', request }, theirs);
  }

  async #deleteRange(): Promise<void> {
    const request = this.requests.deleteRange();
    const bytes = DeleteRangeRequest.encode(request);
    const theirs = await this.etcd.tryCallBytes('/etcdserverpb.KV/DeleteRange', bytes);
    this.#write('delete', { type: 'delete-range', request }, theirs);
  }

  async #txn(request: TxnRequest): Promise<void> {
    const theirs = await this.etcd.tryCallBytes('/etcdserverpb.KV/Txn', TxnRequest.encode(request));
    if (!theirs.ok && REFUSED.includes(theirs.text)) {
      this.#count('refused');
      return;
    }
    if (isReadTxn(request)) this.#same('readTxn', request, this.ours.readTxn(request), theirs);
    else this.#write('txn', { type: 'txn', request }, theirs);
  }

  #write(what: string, request: WriteRequest, theirs: RawResult): void {
    const before = this.ours.store.revision;
    const ours = this.ours.write(request);
    this.#same(what, request, ours, theirs);
    const after = this.ours.store.revision;
    if (ours.ok) {
      expect(after).toBe(ours.events.length > 0 ? before + 1 : before);
      expect(ours.events.map((e) => [e.main, e.sub])).toEqual(
        ours.events.map((_, i) => [after, i]),
      );
    } else expect(after).toBe(before);
  }

  async #range(request: RangeRequest): Promise<void> {
    const theirs = await this.etcd.tryCallBytes(
      '/etcdserverpb.KV/Range',
      RangeRequest.encode(request),
    );
    const ours = this.ours.range(request);
    const ties = request.sortTarget !== SortTarget.KEY && ours.ok && ours.count > STABLE_MAX;
    if (ties && theirs.ok) this.#sameButTies(request, ours.body, theirs.body);
    else this.#same('range', request, ours, theirs);
  }

  /** Compares only the sort field, because the order of equal rows is unspecified. */
  #sameButTies(request: RangeRequest, ours: Uint8Array, theirs: Uint8Array): void {
    const seen = (body: Uint8Array): string => {
      const { kvs, more, count } = RangeResponse.decode(body);
      const by = kvs.map(
        (kv) =>
          [toHex(kv.key), kv.version, kv.createRevision, kv.modRevision, toHex(kv.value)][
            request.sortTarget
          ],
      );
      return text({ by, more, count });
    };
    this.#count('ties');
    expect(`${text(request)} ${seen(ours)}`).toBe(`${text(request)} ${seen(theirs)}`);
  }

  #same(what: string, request: unknown, ours: Ours, theirs: RawResult): void {
    const mine = ours.ok
      ? `revision ${ours.revision} ${toHex(ours.body)}`
      : `error ${TEXTS[ours.code as MvccErrorCode] ?? ours.code}`;
    let real = '';
    if (theirs.ok) {
      const { revision, body } = split(theirs.body);
      real = `revision ${revision} ${toHex(body)}`;
    } else real = `error ${theirs.text}`;
    this.#count(ours.ok ? what : `${what} ${ours.code}`);
    if (!ours.ok && !theirs.ok && what.endsWith('xn') && hasOtherOrder(request)) return;
    if (mine !== real) throw new Error(`${what} ${text(request)}\nours ${mine}\netcd ${real}`);
  }

  async #grant(): Promise<void> {
    if (this.ours.leases.size >= 6) return this.#revoke();
    const id = this.random.chance(0.2) ? -this.#nextLease++ : this.#nextLease++;
    const request = LeaseGrantRequest.encode(LeaseGrantRequest.create({ TTL: 100_000, ID: id }));
    const theirs = await this.etcd.tryCallBytes('/etcdserverpb.Lease/LeaseGrant', request);
    expect(theirs.ok).toBe(true);
    this.ours.leases.add(id);
  }

  async #revoke(): Promise<void> {
    if (this.ours.leases.size === 0) return;
    const id = this.random.pick([...this.ours.leases]);
    const request = LeaseRevokeRequest.encode(LeaseRevokeRequest.create({ ID: id }));
    const theirs = await this.etcd.tryCallBytes('/etcdserverpb.Lease/LeaseRevoke', request);
    const ours = this.ours.revoke(id);
    this.#same('revoke', id, ours, theirs);
  }

  /** Some runs compact rarely, so that histories grow long. */
  async #maybeCompact(): Promise<void> {
    if (this.random.chance(this.#compactions)) await this.#compact();
  }

  async #compact(): Promise<void> {
    const { store } = this.ours;
    const lo = store.compactRevision - 1;
    const revision = lo + this.random.below(store.revision + 3 - lo);
    const physical = this.random.chance(0.8);
    const request = CompactionRequest.create({ revision, physical });
    const bytes = CompactionRequest.encode(request);
    const theirs = await this.etcd.tryCallBytes('/etcdserverpb.KV/Compact', bytes);
    // A rejected request does not wait for an earlier compaction.
    if (theirs.ok) this.#physical = physical;
    if (theirs.ok) this.#compactedRevisions.add(revision);
    const result = store.compact(revision);
    const body = new Uint8Array(0);
    const ours: Ours = result.ok ? { ok: true, revision: store.revision, body } : result;
    this.#same('compact', revision, ours, theirs);
  }

  /**
   * For the revision of a compaction, etcd 3.4.23 returns an error, and later versions return a hash
   * that they have retained. The hash of 3.4.23 can also reflect an unfinished compaction.
   */
  async #hash(): Promise<void> {
    const { store } = this.ours;
    const lo = store.compactRevision - 1;
    const revision = lo + this.random.below(store.revision + 3 - lo);
    if (revision === store.compactRevision || (revision === 0 && lo === -2)) return;
    if (this.#compactedRevisions.has(revision)) return;
    const request = HashKVRequest.encode(HashKVRequest.create({ revision }));
    const theirs = await this.etcd.tryCallBytes('/etcdserverpb.Maintenance/HashKV', request);
    const ours = this.ours.hashKv(revision);
    if (!ours.ok || !theirs.ok) {
      const mine: Ours = ours.ok ? { ok: true, revision: 0, body: new Uint8Array(0) } : ours;
      this.#same('hash', revision, mine, theirs);
      return;
    }
    const real = HashKVResponse.decode(theirs.body);
    if (!this.#physical && this.#noneAlive(revision)) return;
    if (MINOR >= 5 && this.#areAllNew(revision || store.revision)) return;
    this.#count('hash');
    const where = `HashKV(${revision}) of ${store.revision}:`;
    expect(`${where} ${ours.hash} ${ours.compactRevision}`).toBe(
      `${where} ${real.hash} ${real.compactRevision}`,
    );
  }

  /**
   * Since 3.5.16, etcd overlooks a key that the hashed revision deleted and created again. If there
   * is no other key, it hashes the store as if it were empty. Conclave's hash is that of 3.4.23.
   */
  #areAllNew(revision: number): boolean {
    const everything = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) };
    const result = this.ours.range(RangeRequest.create({ ...everything, revision }));
    const kvs = result.ok ? RangeResponse.decode(result.body).kvs : [];
    return kvs.length > 0 && kvs.every((kv) => kv.createRevision === revision);
  }

  #noneAlive(revision: number): boolean {
    const everything = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) };
    const result = this.ours.range(RangeRequest.create({ ...everything, revision }));
    return result.ok && result.count === 0;
  }

  /** Compares all events since the compacted revision, with previous values. */
  async history(): Promise<number> {
    const { store } = this.ours;
    const lo = Math.max(2, store.compactRevision + 1);
    const theirs = await this.#watch(lo, store.revision);
    const events: Uint8Array[] = [];
    for (let next = lo; next <= store.revision;) {
      const ranges = [{ key: '', end: null }];
      const result = this.ours.history({ lo: next, ranges, limit: 7, prevKv: true });
      if (!result.ok) throw new Error(result.code);
      for (const event of result.events) events.push(encodeEvent(event));
      next = result.next;
    }
    expect(events.map(toHex)).toEqual(theirs.map(toHex));
    return events.length;
  }

  async #watch(startRevision: number, until: number): Promise<Uint8Array[]> {
    if (startRevision > until) return [];
    const stream = this.etcd.streamBytes('/etcdserverpb.Watch/Watch');
    const createRequest = WatchCreateRequest.create({
      key: new Uint8Array([0]),
      rangeEnd: new Uint8Array([0]),
      startRevision,
      prevKv: true,
    });
    stream.write(
      WatchRequest.encode(
        WatchRequest.create({ requestUnion: { $case: 'createRequest', createRequest } }),
      ),
    );
    const events: Uint8Array[] = [];
    stream.on('error', () => {});
    for await (const bytes of stream) {
      const response = WatchResponse.decode(bytes as Buffer);
      for (const event of response.events) events.push(Event.encode(event));
      const last = response.events[response.events.length - 1];
      if (last?.kv != null && last.kv.modRevision >= until) break;
    }
    stream.cancel();
    return events;
  }
}

/** Wraps encoded KeyValues in an Event. */
function encodeEvent(event: {
  type: 'put' | 'delete';
  kv: Uint8Array;
  prevKv: Uint8Array | null;
}): Uint8Array {
  const field = (tag: number, bytes: Uint8Array): Uint8Array => {
    const length: number[] = [];
    let n = bytes.length;
    for (; n >= 128; n >>= 7) length.push((n & 127) | 128);
    return Uint8Array.from([tag, ...length, n, ...bytes]);
  };
  return Uint8Array.from([
    ...(event.type === 'delete' ? [0x08, 1] : []),
    ...field(0x12, event.kv),
    ...(event.prevKv === null ? [] : field(0x1a, event.prevKv)),
  ]);
}

describe(`KvStore against etcd ${PEER_ETCD.name}`, () => {
  let etcd: ReferenceEtcd;

  beforeEach(async () => {
    etcd = await ReferenceEtcd.start(STOCK_LIMITS);
  });

  afterEach(async () => {
    await etcd.stop();
  });

  sampledEach<number>(
    it,
    [REQUESTS],
    [4_000],
  )("matches etcd's bytes, hashes and history for %i random requests", async (requests) => {
    const run = new Differential(etcd.client);
    try {
      for (let i = 0; i < requests; i++) await run.step();
      run.counts['history'] = await run.history();
    } catch (error) {
      throw new Error(`SEED=${SEED}: ${(error as Error).message}`, { cause: error });
    }
    console.log(`SEED=${SEED} ${text(run.counts)}`);
  });
});
