/** Failover and reads when the members are far apart. */
import { encodeUtf8 } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { PutRequest, RequestField } from '@conclave/wire';
import { proposal } from './member-proposal.js';
import { MiniCluster, type MiniMember } from './testing/mini-cluster.js';

const TIMEOUT_MS = 7_000;
const JITTER = 0.5;
const FAILOVERS = 8;

function start(members: number): MiniCluster {
  const cluster = new MiniCluster({ members, seed: 79 });
  const isReady = ({ running }: MiniMember): boolean =>
    running.published && running.machine.feature === FEATURE_SUPPORTED;
  cluster.until('the members are ready', () => cluster.members.every(isReady));
  return cluster;
}

function put({ running }: MiniMember, done: (ok: boolean) => void = () => undefined): void {
  const body = PutRequest.encode(PutRequest.create({ key: encodeUtf8('key') }));
  running.propose(proposal(RequestField.PUT, body), TIMEOUT_MS, ({ ok }) => done(ok));
}

/** Crashes the leader during a write, which only some followers receive. Then starts it again. */
function failOver(cluster: MiniCluster, closesConnections: boolean) {
  cluster.advance(3_000);
  const { network, random } = cluster;
  const leader = cluster.leader as MiniMember;
  const survivors = cluster.members.filter((member) => member !== leader);
  const { term } = leader.running;
  const lagging = survivors.filter(() => random.chance(0.3)).map(({ id }) => id);
  network.drops = (from, to) => from === leader.id && lagging.includes(to);
  put(leader);
  cluster.advance(20);
  cluster.crash(leader);
  network.drops = () => false;
  for (const { id, running } of closesConnections ? survivors : []) {
    network.carry(leader.id, id, () => running.peerClosed(leader.id));
  }
  const startMs = cluster.nowMs;
  cluster.until('a new leader', () => cluster.leader !== undefined);
  const electionMs = cluster.nowMs - startMs;
  let isWritten = false;
  put(random.pick(survivors), (ok) => (isWritten = ok));
  cluster.until('a write', () => isWritten);
  cluster.start(leader);
  return { terms: (cluster.leader as MiniMember).running.term - term, electionMs };
}

function failOvers(cluster: MiniCluster, closesConnections = true) {
  const all = Array.from({ length: FAILOVERS }, () => failOver(cluster, closesConnections));
  const times = all.map(({ electionMs }) => electionMs);
  return {
    extraTerms: all.reduce((sum, { terms }) => sum + terms - 1, 0),
    longestMs: Math.max(...times),
    meanMs: times.reduce((sum, ms) => sum + ms) / FAILOVERS,
  };
}

describe.each([3, 5])('%i members', (members) => {
  test.each([0, 50, 200, 300])('%i ms apart elect a leader in one term', (roundTripMs) => {
    const cluster = start(members);
    cluster.setDistance(() => roundTripMs, JITTER);
    const { extraTerms, meanMs } = failOvers(cluster);
    expect(extraTerms).toBe(0);
    // Raft's own timer needs at least an election timeout and the round trip of the vote.
    expect(meanMs).toBeLessThan(Math.min(1_000 + roundTripMs, 100 + 4 * roundTripMs));
  });

  test('break ties before they have measured the round-trip time', () => {
    const cluster = start(members);
    cluster.setDistance(() => 200, JITTER);
    cluster.network.roundTripMs = () => 0;
    expect(failOvers(cluster).extraTerms).toBe(0);
  });

  test('break ties after an election timeout', () => {
    const cluster = start(members);
    cluster.setDistance(() => 300, JITTER);
    expect(failOvers(cluster, false).extraTerms).toBe(0);
  });

  test('serve a linearizable read at a follower that is 300 ms away', () => {
    const cluster = start(members);
    cluster.setDistance(() => 300, JITTER);
    cluster.advance(1_000);
    const results: unknown[] = [];
    const follower = cluster.members.find((member) => member !== cluster.leader) as MiniMember;
    follower.running.linearizableRead(TIMEOUT_MS, (error) => results.push(error));
    cluster.advance(1_000);
    expect(results).toEqual([null]);
  });
});

test('the next voter waits until the request of the previous one can have arrived', () => {
  const cluster = start(3);
  cluster.setDistance(() => 200);
  const leader = cluster.leader as MiniMember;
  const [first, second] = cluster.members.filter((m) => m !== leader) as [MiniMember, MiniMember];
  cluster.advance(1_000);
  const campaign = jest.spyOn(second.running.raft, 'campaign');
  cluster.crash(leader);
  cluster.advance(200);
  for (const { running } of [first, second]) running.peerClosed(leader.id);
  cluster.until('a new leader', () => cluster.leader !== undefined);
  expect([cluster.leader?.id, campaign.mock.calls]).toEqual([first.id, []]);
});
