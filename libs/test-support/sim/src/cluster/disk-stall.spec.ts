/** An outage of the leader's disk or process must not cost a client the lease that it keeps renewing. */
import { LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '@conclave/wire';
import type { SimMember } from './processes/member.js';
import { Method } from './workload/requests.js';
import { Stage } from './testing/scripted-cluster.js';

const TTL = 2;
const OUTAGE_MS = 3 * TTL * 1_000;
const [RENEWED, ABANDONED] = [1n, 2n];

/** Grants both leases at the leader and renews one of them twice a second. */
function withLeases(members: number) {
  const stage = new Stage(members, members);
  stage.until('a leader', () => stage.leader !== undefined);
  stage.put('a');
  const leader = stage.leader as SimMember;
  const client = stage.cluster.newClient('holder', (endpoint) => endpoint === leader);
  const leases = () => (stage.leader ?? leader).replica?.machine.leases;
  client.connect(() => {
    for (const ID of [RENEWED, ABANDONED]) {
      client.unary('grant', Method.GRANT, LeaseGrantRequest.encode({ ID, TTL }), 1_000, () => {});
    }
  });
  stage.until('the leases', () => leases()?.size === 2);
  const responses: number[] = [];
  const stream = client.open(Method.KEEP_ALIVE, null, {
    message: (bytes) => responses.push(LeaseKeepAliveResponse.decode(bytes).TTL),
    ended: () => responses.push(-1),
    drained: () => undefined,
  });
  client.host.every(500, () => stream?.send(LeaseKeepAliveRequest.encode({ ID: RENEWED })));
  /** Starts a write without waiting for it. */
  const write = (): void => {
    const body = LeaseGrantRequest.encode({ ID: RENEWED, TTL });
    client.unary('grant', Method.GRANT, body, 2 * OUTAGE_MS, () => {});
  };
  const expectOnlyRenewedLease = (): void => {
    stage.pass(1_500);
    expect(leases()?.ids()).toEqual([RENEWED]);
    expect(new Set(responses)).toEqual(new Set([TTL]));
  };
  return { stage, leader, responses, write, expectOnlyRenewedLease };
}

test.each([1, 3])('keepalives are served while the disk is stalled, %i members', (members) => {
  const { stage, leader, responses, write, expectOnlyRenewedLease } = withLeases(members);
  leader.disk.stall(OUTAGE_MS);
  write();
  stage.pass(OUTAGE_MS - 100);
  expect(responses.length).toBeGreaterThanOrEqual(OUTAGE_MS / 500 - 2);
  // A sole voter remains the leader; otherwise another member takes over.
  expect(stage.leader).toBeDefined();
  expect(stage.leader === leader).toBe(members === 1);
  expect(leader.replica?.hasUsableLeader).toBe(members === 1);
  expectOnlyRenewedLease();
  expect(leader.replica?.hasUsableLeader).toBe(true);
});

test.each([1, 3])('waiting keepalives count after all %i members were paused', (members) => {
  const { stage, leader, expectOnlyRenewedLease } = withLeases(members);
  for (const member of stage.cluster.members) member.host.pause();
  stage.pass(OUTAGE_MS);
  for (const member of stage.cluster.members) member.host.resume();
  expectOnlyRenewedLease();
  expect(stage.leader).toBe(leader);
});
