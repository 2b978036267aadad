import { SESSION_OPEN_METHOD, Status } from '@conclave/base';
import { RangeRequest } from '@conclave/wire';
import { FakeCluster, type MemberService, SeededClock } from '../testing/fake-cluster.js';

const RANGE = '/etcdserverpb.KV/Range';
const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';

/** Member 1 leads. Linearizable reads are balanced from the first one. */
function setUp() {
  const clock = new SeededClock(1);
  const served: bigint[] = [];
  const keepAliveStreams: bigint[] = [];
  const service: MemberService = {
    open(member, call) {
      if (call.method === KEEP_ALIVE) return void keepAliveStreams.push(member.id);
      call.onMessage = () => {
        if (call.method === RANGE) served.push(member.id);
        else if (call.method !== SESSION_OPEN_METHOD) return;
        call.send(new Uint8Array(0));
        call.end(Status.OK, '');
      };
    },
  };
  const cluster = new FakeCluster(clock, 3, service, { readsAtLeader: 0 }).upAll();
  const setDisks = (latencies: readonly number[], forMs: number): void => {
    cluster.members.forEach((member, i) => void (member.commitDelayMs = latencies[i] ?? 0));
    clock.run(forMs);
  };
  /** Returns the members that serve a series of reads. */
  const readers = (serializable: boolean): bigint[] => {
    for (let i = 0; i < 12; i++) {
      cluster.call(RANGE).request(RangeRequest.encode(RangeRequest.create({ serializable })));
      clock.run(30);
    }
    return [...new Set(served.splice(0))].sort();
  };
  return { clock, cluster, keepAliveStreams, setDisks, readers };
}

describe.each([true, false])('reads with serializable=%s', (serializable) => {
  test.each([
    ['follower', [0, 200, 0], [1n, 3n]],
    ['leader', [200, 0, 0], [2n, 3n]],
  ])('avoid a slow %s until it recovers', (_role, disks, expected) => {
    const { setDisks, readers } = setUp();
    setDisks(disks, 1_000);
    expect(readers(serializable)).toEqual([1n, 2n, 3n]);
    setDisks(disks, 1_000);
    expect(readers(serializable)).toEqual(expected);
    setDisks([0, 0, 0], 2_500);
    expect(readers(serializable)).toEqual([1n, 2n, 3n]);
  });

  test('use all members if all disks are slow', () => {
    const { setDisks, readers } = setUp();
    setDisks([200, 100, 300], 5_000);
    expect(readers(serializable)).toEqual([1n, 2n, 3n]);
  });

  test('use a slow member if no other is linked', () => {
    const { cluster, setDisks, readers } = setUp();
    setDisks([200, 0, 0], 5_000);
    for (const member of cluster.members.slice(1)) cluster.cut(member);
    expect(readers(serializable)).toEqual([1n]);
  });
});

test('a stream leaves a slow member once that member is no longer the leader', () => {
  const { clock, cluster, keepAliveStreams, setDisks } = setUp();
  cluster.call(KEEP_ALIVE).events.message(Uint8Array.of(8, 1));
  setDisks([200, 0, 0], 3_000);
  expect(keepAliveStreams).toEqual([1n]);
  cluster.elect(cluster.members[2] as FakeCluster['leader']);
  clock.run(1_000);
  expect(keepAliveStreams).toEqual([1n, 3n]);
});
