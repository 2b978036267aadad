import { encodeUtf8 } from '@conclave/base';
import { CompactionRequest, DeleteRangeRequest, PutRequest, RequestField } from '@conclave/wire';
import { MiniCluster } from '../testing/mini-cluster.js';
import type { MiniMember } from '../testing/mini-cluster.js';
import type { ProposalResult } from '../types.js';

const seed = Number(process.env['SEED'] ?? 31);
const RECLAIMED = 'reclaimed disk space after compaction';
const VALUE_BYTES = 10_000;

class Store {
  readonly cluster: MiniCluster;

  constructor(options: { members: number; quotaBytes?: number }) {
    this.cluster = new MiniCluster({ ...options, seed });
    this.cluster.until('a leader', () => this.cluster.leader !== undefined);
  }

  get leader(): MiniMember {
    return this.cluster.leader as MiniMember;
  }

  write(field: number, body: Uint8Array): void {
    const results: ProposalResult[] = [];
    const proposal = { field, body, session: 0n, sequence: 0, lowestUnanswered: 0 };
    this.leader.running.propose(proposal, 7_000, (result) => results.push(result));
    this.cluster.until('the response', () => results.length > 0);
    expect(results[0]).toMatchObject({ ok: true, result: { ok: true } });
  }

  put(key: string): void {
    const value = new Uint8Array(VALUE_BYTES);
    const request = PutRequest.create({ key: encodeUtf8(key), value });
    this.write(RequestField.PUT, PutRequest.encode(request));
  }

  delete(from: string, to: string): void {
    const request = DeleteRangeRequest.create({ key: encodeUtf8(from), rangeEnd: encodeUtf8(to) });
    this.write(RequestField.DELETE_RANGE, DeleteRangeRequest.encode(request));
  }

  compact(): void {
    const { revision } = this.leader.running.machine.store;
    const request = CompactionRequest.create({ revision });
    this.write(RequestField.COMPACTION, CompactionRequest.encode(request));
  }

  /** How many times each member has reclaimed space. */
  get times(): number[] {
    return this.cluster.members.map((m) => m.lines.filter((line) => line === RECLAIMED).length);
  }
}

test('every member reclaims the space of deleted keys soon after a compaction', () => {
  const store = new Store({ members: 3 });
  for (let i = 0; i < 10; i++) store.put(`k${i}`);
  store.delete('k', 'l');
  store.cluster.advance(2_000);
  expect(store.times).toEqual([0, 0, 0]);
  store.compact();
  store.cluster.advance(1_000);
  expect(store.times).toEqual([1, 1, 1]);
  for (const { engine } of store.cluster.members) {
    expect(engine.sizeBytes().inUse).toBeLessThan(VALUE_BYTES);
  }
});

test('reclaiming after a small compaction is rate limited unless it is requested', () => {
  const store = new Store({ members: 1 });
  for (let i = 0; i < 200; i++) store.put(`k${i}`);
  for (const key of ['k0', 'k1']) {
    store.put(key);
    store.compact();
    store.cluster.advance(500);
  }
  // The first reclaim is not delayed. After that, 2 MB can be rewritten every two seconds.
  expect(store.times).toEqual([1]);
  store.cluster.advance(3_000);
  expect(store.times).toEqual([2]);
  store.put('k3');
  store.compact();
  let reclaimed = false;
  store.leader.running.freeSpace(() => (reclaimed = true));
  store.cluster.until('space is reclaimed', () => reclaimed, 500);
  expect(store.times).toEqual([3]);
});

test('near the quota, space is reclaimed immediately, including after a restart', () => {
  const store = new Store({ members: 1, quotaBytes: 30 * VALUE_BYTES });
  for (let i = 0; i < 25; i++) store.put(`k${i}`);
  store.delete('k', 'l');
  const [member] = store.cluster.members as [MiniMember];
  const reclaim = jest.spyOn(member.engine, 'reclaim').mockImplementation(() => undefined);
  store.compact();
  store.cluster.until('the compaction is in the engine', () => {
    let written = false;
    const { store: kv } = store.leader.running.machine;
    kv.whenCompacted(kv.compactRevision, () => (written = true));
    return written;
  });
  store.cluster.until('a reclaim starts', () => reclaim.mock.calls.length > 0, 1_000);
  reclaim.mockRestore();
  member.engine.flush(() => undefined);
  store.cluster.tasks.run();
  const before = store.times[0] as number;
  store.cluster.crash(member);
  store.cluster.start(member);
  store.cluster.until('space is reclaimed', () => (store.times[0] as number) > before, 1_000);
  expect(member.engine.sizeBytes().inUse).toBeLessThan(VALUE_BYTES);
});
