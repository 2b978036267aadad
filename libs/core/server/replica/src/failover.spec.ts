/** What happens to the requests of a follower when the leader changes. */
import { encodeUtf8 } from '@conclave/base';
import { MessageType, PutRequest, type RaftMessage, RequestField } from '@conclave/wire';
import { proposal } from './member-proposal.js';
import { MiniCluster, type MiniMember, type MiniOptions } from './testing/mini-cluster.js';
import type { ProposalResult } from './types.js';

const TIMEOUT_MS = 7_000;

function start(options: Partial<MiniOptions> = {}) {
  const cluster = new MiniCluster({ members: 3, seed: 54, ...options });
  cluster.until('the members are ready', () => cluster.members.every((m) => m.running.published));
  cluster.advance(500);
  const leader = cluster.leader as MiniMember;
  const [origin, other] = cluster.members.filter((m) => m !== leader) as [MiniMember, MiniMember];
  const { revision } = leader.running.machine.store;
  /** Waits until all members have applied everything, and returns the number of writes. */
  const applied = (): number => {
    cluster.advance(2 * TIMEOUT_MS);
    return origin.running.machine.store.revision - revision;
  };
  const transfer = (from: MiniMember, to: MiniMember): void => {
    from.running.transferLeader(to.id, 1_000, () => undefined);
    cluster.until('the transfer', () => to.running.isLeader);
  };
  return { cluster, leader, origin, other, applied, transfer };
}

function put({ running }: MiniMember): ProposalResult[] {
  const results: ProposalResult[] = [];
  const body = PutRequest.encode(PutRequest.create({ key: encodeUtf8('key') }));
  running.propose(proposal(RequestField.PUT, body), TIMEOUT_MS, (result) => results.push(result));
  return results;
}

/** Holds back the next proposal that reaches `member`. Returns a function that delivers it. */
function delayProposal({ running }: MiniMember, change = (m: RaftMessage) => m): () => void {
  const receive = running.receive.bind(running);
  let deliver = (): void => expect('no proposal').toBe('a proposal');
  const spy = jest.spyOn(running, 'receive').mockImplementation((from, messages) => {
    const held = messages.filter(({ type }) => type === MessageType.PROPOSE);
    if (held.length > 0) {
      deliver = () => receive(from, held.map(change));
      spy.mockRestore();
    }
    receive(
      from,
      messages.filter((m) => !held.includes(m)),
    );
  });
  return () => deliver();
}

function close(cluster: MiniCluster, leader: MiniMember): void {
  cluster.crash(leader);
  for (const { replica } of cluster.members) replica?.peerClosed(leader.id);
}

test('requests survive a crash of the leader, which is replaced before the election timeout', () => {
  const { cluster, leader, origin, applied } = start();
  const lost = put(origin);
  const reads: unknown[] = [];
  origin.running.linearizableRead(TIMEOUT_MS, (error) => reads.push(error));
  close(cluster, leader);
  cluster.advance(100);
  expect([lost, reads]).toMatchObject([[{ ok: true }], [null]]);
  expect(applied()).toBe(1);
});

test.each([
  ['whose connections closed', close],
  ['that timed out', (cluster: MiniCluster, leader: MiniMember) => cluster.crash(leader)],
])('a split vote after the loss of a leader %s is repeated at once', (_name, lose) => {
  const { cluster, leader, origin, other } = start();
  const { term } = leader.running;
  lose(cluster, leader);
  // Neither withdraws in favor of the other.
  for (const { running } of [origin, other]) {
    jest.spyOn(running.raft, 'withdrawPreVote').mockReturnValue();
    running.raft.campaign();
  }
  cluster.advance(200);
  expect(cluster.leader?.running.term).toBe(term + 2);
});

test('a reset of one connection changes neither the term nor the count of leader changes', () => {
  const { cluster, leader, origin } = start();
  const { term } = leader.running;
  const count = jest.spyOn(origin.probe, 'count');
  origin.running.peerClosed(leader.id);
  const write = put(origin);
  cluster.advance(3_000);
  expect(write).toMatchObject([{ ok: true, term }]);
  expect(origin.lines).toContain(`${origin.id} became pre-candidate at term ${term}`);
  expect(count).not.toHaveBeenCalledWith('etcd_server_leader_changes_seen_total');
});

test('a proposal that reaches its leader in a later term is applied once', () => {
  const { cluster, leader, origin, other, applied, transfer } = start();
  const deliver = delayProposal(leader);
  const write = put(origin);
  cluster.advance(20);
  transfer(leader, other);
  transfer(other, leader);
  cluster.advance(3_000);
  deliver();
  expect(applied()).toBe(1);
  expect(write).toMatchObject([{ ok: true }]);
});

test('a proposal that was made before the first entry of its term is applied once', () => {
  const { leader, origin, other, applied, transfer } = start();
  const writes: ProposalResult[][] = [];
  origin.running.onLeaderChange(() => {
    if (origin.running.leaderId === other.id) writes.push(put(origin));
  });
  transfer(leader, other);
  expect(applied()).toBe(1);
  expect(writes).toMatchObject([[{ ok: true }]]);
});

test('a proposal that may be part of a snapshot times out', () => {
  const settings = { snapshotCount: 1, catchUpEntries: 0, flushIntervalMs: 20 };
  const { cluster, leader, origin, other, applied, transfer } = start(settings);
  const { engine } = origin.running;
  const deliver = delayProposal(leader);
  const write = put(origin);
  cluster.advance(20);
  for (const { id } of [leader, other]) cluster.network.cut.add(`${id}>${origin.id}`);
  deliver();
  transfer(leader, other);
  for (let n = 0; n < 10; n++) {
    put(other);
    cluster.advance(200);
  }
  cluster.network.cut.clear();
  cluster.until('the snapshot', () => origin.running.engine !== engine);
  put(other);
  expect(applied()).toBe(12);
  expect(write).toMatchObject([{ ok: false }]);
});

test.each([
  ['is lost with the leader', (_cluster: MiniCluster) => undefined],
  ['finds no leader', (cluster: MiniCluster) => cluster.advance(20)],
])('a perishable proposal that %s is dropped', (_name, wait) => {
  const { cluster, leader, origin, applied } = start();
  cluster.crash(leader);
  wait(cluster);
  const results: ProposalResult[] = [];
  const body = PutRequest.encode(PutRequest.create({ key: encodeUtf8('key') }));
  const perishable = { ...proposal(RequestField.PUT, body), isPerishable: true };
  origin.running.propose(perishable, TIMEOUT_MS, (result) => results.push(result));
  expect([applied(), results]).toEqual([0, [{ ok: false, code: 'dropped' }]]);
});
