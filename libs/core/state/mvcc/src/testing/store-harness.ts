/** Wraps a KvStore on an in-memory engine with synchronous methods for tests. */
import { type ByteString, type EngineOp, assert } from '@conclave/base';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import type { RangeRequest, TxnRequest } from '@conclave/wire';
import {
  type HashResult,
  type HistoryQuery,
  type HistoryResult,
  type KvOptions,
  KvStore,
  type RangeResult,
  type ResponseResult,
  type WriteRequest,
  type WriteResult,
} from '../index.js';
import { toFormat1 } from './format-1.js';

/** A write's result, with its complete response. */
export type WriteResponse = WriteResult & ({ ok: false } | { body: Uint8Array });

export class StoreHarness {
  readonly tasks = new TaskQueue();
  engine = new MemoryEngine(this.tasks);
  store: KvStore;
  readonly leases = new Set<bigint>();
  /** The keys attached to each lease, derived only from lease moves. */
  readonly attached = new Map<bigint, Set<ByteString>>();
  readonly #options: Partial<KvOptions>;

  constructor(options: Partial<KvOptions> = {}) {
    this.#options = { smallIndexKeys: 2, ...options };
    this.store = this.#open();
  }

  /** Runs tasks until `start` delivers its result. */
  waitFor<T>(start: (done: (result: T) => void) => void): T {
    const response: { result?: T } = {};
    start((result) => {
      assert(!('result' in response), 'the callback runs once');
      response.result = result;
    });
    while (!('result' in response)) {
      if (!this.tasks.runOne() && !this.store.compactionStep()) throw new Error('no response');
    }
    return response.result as T;
  }

  range(request: RangeRequest): RangeResult {
    return this.waitFor((done) => this.store.range(request, done));
  }

  readTxn(request: TxnRequest): ResponseResult {
    return this.waitFor((done) => this.store.readTxn(request, done));
  }

  hashKv(revision: number): HashResult {
    return this.waitFor((done) => this.store.hashKv(revision, done));
  }

  history(query: HistoryQuery): HistoryResult {
    return this.waitFor((done) => this.store.history(query, done));
  }

  /** Applies a write. `betweenSlices` runs whenever it waits. */
  apply(request: WriteRequest, betweenSlices: () => void = () => {}): WriteResult {
    const { store } = this;
    const exists = (id: bigint): boolean => this.leases.has(id);
    const now = { ready: false };
    const ready = (): void => void (now.ready = true);
    const wait = (): void => {
      while (!now.ready) assert(this.tasks.runOne(), 'the write continues');
      now.ready = false;
    };
    store.stage(request, { exists, move: (key, from, to) => this.#move(key, from, to) });
    for (; !store.continueStaging(ready); wait()) betweenSlices();
    const result = store.commit();
    if (!result.ok && result.code === 'quota-exceeded')
      throw new Error('the harness sets no quota');
    return result;
  }

  /** Like `apply`, and also reads the response. */
  write(request: WriteRequest, betweenSlices?: () => void): WriteResponse {
    const result = this.apply(request, betweenSlices);
    if (!result.ok) return result;
    if (result.body !== null) return { ...result, body: result.body };
    const response = this.waitFor<ResponseResult>((done) =>
      this.store.readResponse(result.outcome, done),
    );
    assert(response.ok, 'the response can be read');
    return { ...result, body: response.body };
  }

  #move(key: ByteString, from: bigint, to: bigint): void {
    if (from !== 0n) this.attached.get(from)?.delete(key);
    if (to !== 0n) this.attached.set(to, (this.attached.get(to) ?? new Set<string>()).add(key));
  }

  revoke(lease: bigint): WriteResponse {
    const keys = [...(this.attached.get(lease) ?? [])];
    const result = this.write({ type: 'delete-keys', keys });
    this.leases.delete(lease);
    this.attached.delete(lease);
    return result;
  }

  /** Writes one batch to the engine. */
  flush(): void {
    this.waitFor<null>((done) => {
      this.engine.write(this.store.takeOps(), (failure) => {
        assert(failure === null, 'the batch is written');
        this.store.opsDone();
        done(null);
      });
    });
  }

  /** Runs all physical compaction and writes it. */
  compactFully(): void {
    while (this.store.compactionStep()) this.tasks.run();
    this.flush();
  }

  /** Replaces the engine with a durable copy in format 1. */
  downgrade(): void {
    const ops = toFormat1(this.engine.dump()).map((row): EngineOp => ({ type: 'put', ...row }));
    const engine = new MemoryEngine(this.tasks);
    this.#run((done) => engine.write(ops, () => engine.flush(done)));
    this.engine = engine;
  }

  #run<T>(start: (done: (result: T) => void) => void): T {
    const results: T[] = [];
    start((result) => results.push(result));
    this.tasks.run();
    assert(results.length === 1, 'the operation completes');
    return results[0] as T;
  }

  /** Simulates a restart. Writes since the last `flush` are lost. */
  reopen(): void {
    this.tasks.clear();
    this.store = this.#open();
    const attached = new Map<bigint, Set<ByteString>>();
    this.store.leasedKeys((key, lease) => {
      attached.set(lease, (attached.get(lease) ?? new Set()).add(key));
    });
    for (const [lease, keys] of this.attached) if (keys.size === 0) this.attached.delete(lease);
    expectSame(attached, this.attached);
  }

  #open(): KvStore {
    const store = new KvStore(this.#options, { engine: this.engine, scheduler: this.tasks });
    const response: { failure: string | null } = { failure: 'not loaded' };
    store.load((failure) => (response.failure = failure));
    this.tasks.run();
    if (response.failure !== null) throw new Error(response.failure);
    return store;
  }
}

function expectSame(
  a: ReadonlyMap<bigint, ReadonlySet<string>>,
  b: ReadonlyMap<bigint, ReadonlySet<string>>,
): void {
  const text = (map: ReadonlyMap<bigint, ReadonlySet<string>>): string =>
    [...map]
      .map(([lease, keys]) => `${lease}:${[...keys].sort().join(',')}`)
      .sort()
      .join(';');
  assert(text(a) === text(b), 'lease attachments survive a restart');
}
