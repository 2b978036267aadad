// Tests the unary handler directly, without the adapter for opened calls.
import {
  SessionMetadata,
  Status,
  type StatusCode,
  type UnaryResponder,
  type UnaryServerCall,
  peerAt,
  writeIdNotCurrent,
} from '@conclave/base';
import { EtcdError, LeaseGrantRequest, LeaseService } from '@conclave/wire';
import { SessionModel, writeId } from '../testing/session-model.js';
import {
  FakeCluster,
  type FakeMember,
  type MemberService,
  SeededClock,
} from '../testing/fake-cluster.js';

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

describe("a write with a client's ID", () => {
  const EXPIRED = [Status.FAILED_PRECONDITION, writeIdNotCurrent(1)] as const;

  /** The members end the attempts with `statuses`, in turn. */
  function send(
    method: string,
    request: Uint8Array,
    ...statuses: (readonly [StatusCode, string])[]
  ) {
    const clock = new SeededClock(1);
    const received: Uint8Array[] = [];
    const members: MemberService = {
      open(_member, call) {
        call.onMessage = (message) => {
          if (call.method !== method) return;
          received.push(message);
          call.end(...(statuses.shift() ?? EXPIRED));
        };
      },
    };
    const { router } = new FakeCluster(clock, 3, members).upAll();
    clock.run(500);
    const metadata = new Map([[SessionMetadata.SESSION, '8000000000000001@000000000001']]);
    const results = new Results();
    const handler = router.unary({ method, metadata, timeoutMs: null, peer: peerAt('1.2.3.4:5') });
    handler?.handle(results, 1, request, null, { sequence: 1, lowest: 1, address: '' });
    clock.run(1_000);
    return { received, result: results.ends[0]?.[1] };
  }

  test('is reported as expired only if no attempt of the gateway may have been applied', () => {
    expect(send(PUT, writeId(1), EXPIRED).result).toBe(EXPIRED.join(' '));
    const lost = [Status.UNAVAILABLE, EtcdError.TIMEOUT_LEADER_FAILED] as const;
    const { result } = send(PUT, writeId(1), lost, EXPIRED);
    expect(result).toBe(`${Status.UNAVAILABLE} ${EtcdError.TIMEOUT}`);
  });

  test('reaches the member unchanged, even if it is a lease grant without a lease ID', () => {
    const request = LeaseGrantRequest.encode({ ID: 0n, TTL: 60 });
    const { received } = send(LeaseService.leaseGrant.path, request);
    expect(received.map((bytes) => [...bytes])).toEqual([[...request]]);
  });
});

test.each([
  [0, 7],
  [3_000, 63],
])(
  'with a send delay of %i ms, a call without a deadline times out after %i s',
  (sendDelayMs, seconds) => {
    const { clock, model, cluster, results, put } = setUp(1);
    model.faults.lostResponse = 1;
    for (const member of cluster.members) Object.assign(member, { sendDelayMs });
    put(1);
    clock.run(seconds * 1_000 - 500);
    expect(results.ends).toEqual([]);
    clock.run(1_500);
    expect(results.ends).toEqual([[1, `${Status.UNAVAILABLE} ${EtcdError.TIMEOUT}`]]);
  },
);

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
