// Tests the unary handler directly, without the adapter for opened calls.
import { type UnaryServerCall, type UnaryResponder, type StatusCode, peerAt } from '@conclave/base';
import { SessionModel, writeId } from '../testing/session-model.js';
import { FakeCluster, type FakeMember, SeededClock } from '../testing/fake-cluster.js';

const PUT = '/etcdserverpb.KV/Put';

class Answers implements UnaryResponder {
  readonly ends: [ticket: number, how: string][] = [];

  onResponse({ callId: ticket }: UnaryServerCall): void {
    this.ends.push([ticket, 'answered']);
  }

  onError({ callId: ticket }: UnaryServerCall, code: StatusCode, text: string): void {
    this.ends.push([ticket, `${code} ${text}`]);
  }
}

function setUp(seed: number, callsMax = 100) {
  const clock = new SeededClock(seed);
  const model = new SessionModel(clock);
  const cluster = new FakeCluster(clock, 3, model, { callsMax }).upAll();
  clock.run(500);
  const answers = new Answers();
  const head = { method: PUT, metadata: new Map(), timeoutMs: null, peer: peerAt('1.2.3.4:5') };
  const entrance = cluster.router.unary(head);
  const ask = (ticket: number): UnaryServerCall | null | undefined =>
    entrance?.handle(answers, ticket, writeId(ticket), null, null);
  return { clock, model, cluster, answers, ask };
}

test('responds to each write once, even if the leader is lost', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { clock, model, cluster, answers, ask } = setUp(seed);
    for (let ticket = 1; ticket <= 10; ticket++) ask(ticket);
    clock.run(seed);
    cluster.cut(cluster.leader);
    cluster.elect(cluster.members[1] as FakeMember);
    clock.run(8_000);
    const tickets = Array.from({ length: 10 }, (_, i) => i + 1);
    expect(answers.ends.sort(([a], [b]) => a - b)).toEqual(tickets.map((n) => [n, 'answered']));
    expect(tickets.map((n) => model.applied.get(n))).toEqual(tickets.map(() => 1));
    expect(cluster.router.openCalls).toBe(0);
  }
});

test('does not respond to a cancelled call, and rejects calls above the limit', () => {
  const { clock, cluster, answers, ask } = setUp(1, 2);
  const first = ask(1);
  ask(2);
  expect(ask(3)?.isFinished).toBe(true);
  first?.cancel();
  clock.run(1_000);
  expect(answers.ends).toEqual([
    [3, '8 etcdserver: too many requests'],
    [2, 'answered'],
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
