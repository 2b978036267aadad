import { KnownPeers } from './known-peers.js';

const peer = (id: bigint) => ({ id, name: `m${id}`, peerURLs: [`http://127.0.0.1:${id}`] });

function ids(known: KnownPeers): bigint[] {
  return known.all.map((p) => p.id).sort();
}

test('a joining member retains a leader that its log has not reached', () => {
  const known = new KnownPeers(3n, () => false);
  known.addReported([peer(1n), peer(2n), peer(3n)]);
  known.setFromLog([peer(1n)]);
  expect(ids(known)).toEqual([1n, 2n]);
  known.setFromLog([peer(1n), peer(2n)]);
  expect(ids(known)).toEqual([1n, 2n]);
});

test('the log takes precedence over reports', () => {
  const known = new KnownPeers(3n, () => false);
  known.addReported([{ ...peer(1n), name: 'old' }]);
  known.setFromLog([peer(1n)]);
  expect(known.addReported([{ ...peer(1n), name: 'other' }])).toBe(false);
  expect(known.get(1n)?.name).toBe('m1');
});

test('a removed member does not become known again through a report', () => {
  const removed = new Set<bigint>();
  const known = new KnownPeers(3n, (id) => removed.has(id));
  known.addReported([peer(1n), peer(2n), peer(4n)]);
  known.setFromLog([peer(1n), peer(2n)]);
  removed.add(2n).add(4n);
  known.setFromLog([peer(1n)]);
  expect(ids(known)).toEqual([1n]);
  expect(known.addReported([peer(2n), peer(4n)])).toBe(false);
  expect(ids(known)).toEqual([1n]);
});

test('reports are bounded, and exclude this member and ID 0', () => {
  const known = new KnownPeers(3n, () => false);
  known.addReported([peer(0n), peer(3n)]);
  expect(ids(known)).toEqual([]);
  known.addReported(Array.from({ length: 5_000 }, (_, i) => peer(BigInt(i + 10))));
  expect(known.all).toHaveLength(100);
});

test('a new member is learned after bogus reports have reached the limit', () => {
  const known = new KnownPeers(3n, () => false);
  known.addReported(Array.from({ length: 100 }, (_, i) => peer(BigInt(i + 10))));
  expect(known.addReported([peer(1n)])).toBe(true);
  expect([known.get(1n), known.all.length]).toEqual([peer(1n), 100]);
});
