// Tests the unary handler directly, without the adapter for opened calls.
import { type UnaryServerCall, type UnaryResponder, type StatusCode, peerAt } from '@conclave/base';
import { SessionModel, writeId } from '../testing/session-model.js';
import { FakeCluster, type FakeMember, SeededClock } from '../testing/fake-cluster.js';

const PUT = '/etcdserverpb.KV/Put';

class Results implements UnaryResponder {
  readonly ends: [ticket: number, how: string][] = [];

  onResponse({ callId: id }: UnaryServerCall): void {
    this.ends.push([id, 'ok']);
  }

  onError({ callId: id }: UnaryServerCall, code: StatusCode, text: string): void {
    this.ends.push([id, `${code} ${text}`]);
  }
}

function setUp(seed: number, callsMax = 100) {
  const clock = new SeededClock(seed);
  const model = new SessionModel(clock);
  const cluster = new FakeCluster(clock, 3, model, { callsMax }).upAll();
  clock.run(500);
  const results = new Results();
  const headers = { method: PUT, metadata: new Map(), timeoutMs: null, peer: peerAt('1.2.3.4:5') };
  const handler = cluster.router.unary(headers);
  const put = (id: number): UnaryServerCall | null | undefined =>
    handler?.handle(results, id, writeId(id), null, null);
  return { clock, model, cluster, results, put };
}

test('responds to each write once, even if the leader is lost', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { clock, model, cluster, results, put } = setUp(seed);
    for (let id = 1; id <= 10; id++) put(id);
    clock.run(seed);
    cluster.cut(cluster.leader);
    cluster.elect(cluster.members[1] as FakeMember);
    clock.run(8_000);
    const ids = Array.from({ length: 10 }, (_, i) => i + 1);
    expect(results.ends.sort(([a], [b]) => a - b)).toEqual(ids.map((n) => [n, 'ok']));
    expect(ids.map((n) => model.applied.get(n))).toEqual(ids.map(() => 1));
    expect(cluster.router.openCalls).toBe(0);
  }
});

test('does not respond to a cancelled call, and rejects calls above the limit', () => {
  const { clock, cluster, results, put } = setUp(1, 2);
  const first = put(1);
  put(2);
  expect(put(3)?.isFinished).toBe(true);
  first?.cancel();
  clock.run(1_000);
  expect(results.ends).toEqual([
    [3, '8 etcdserver: too many requests'],
    [2, 'ok'],
  ]);
  expect(cluster.router.openCalls).toBe(0);
  const refused = cluster.router.unary({
    method: '/etcdserverpb.Watch/Watch',
    metadata: new Map(),
    timeoutMs: null,
    peer: peerAt(''),
  });
  expect(refused).toBe(null);
});
