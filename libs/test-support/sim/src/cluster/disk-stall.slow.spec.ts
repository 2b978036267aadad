/** An outage of the leader's disk or process must not cost a client the lease that it keeps renewing. */
import { LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '@conclave/wire';
import type { SimMember } from './processes/member.js';
import { Method } from './workload/requests.js';
import { ScriptedCluster } from './testing/scripted-cluster.js';

const TTL = 2;
const OUTAGE_MS = 3 * TTL * 1_000;
const [RENEWED, ABANDONED] = [1n, 2n];

/** Grants both leases at the leader and renews one of them twice a second. */
function withLeases(members: number) {
  const scripted = new ScriptedCluster(members, members);
  scripted.until('a leader', () => scripted.leader !== undefined);
  scripted.put('a');
  const leader = scripted.leader as SimMember;
  const client = scripted.cluster.newClient('holder', (endpoint) => endpoint === leader);
  const leases = () => (scripted.leader ?? leader).replica?.machine.leases;
  client.connect(() => {
    for (const ID of [RENEWED, ABANDONED]) {
      client.unary('grant', Method.GRANT, LeaseGrantRequest.encode({ ID, TTL }), 1_000, () => {});
    }
  });
  scripted.until('the leases', () => leases()?.size === 2);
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
    scripted.advance(1_500);
    expect(leases()?.ids()).toEqual([RENEWED]);
    expect(new Set(responses)).toEqual(new Set([TTL]));
  };
  return { scripted, leader, responses, write, expectOnlyRenewedLease };
}

test.each([1, 3])('keepalives are served while the disk is stalled, %i members', (members) => {
  const { scripted, leader, responses, write, expectOnlyRenewedLease } = withLeases(members);
  leader.disk.stall(OUTAGE_MS);
  write();
  scripted.advance(OUTAGE_MS - 100);
  expect(responses.length).toBeGreaterThanOrEqual(OUTAGE_MS / 500 - 2);
  // A sole voter remains the leader; otherwise another member takes over.
  expect(scripted.leader).toBeDefined();
  expect(scripted.leader === leader).toBe(members === 1);
  expect(leader.replica?.hasUsableLeader).toBe(members === 1);
  expectOnlyRenewedLease();
  expect(leader.replica?.hasUsableLeader).toBe(true);
});

test.each([1, 3])('waiting keepalives count after all %i members were paused', (members) => {
  const { scripted, leader, expectOnlyRenewedLease } = withLeases(members);
  for (const member of scripted.cluster.members) member.host.pause();
  scripted.advance(OUTAGE_MS);
  for (const member of scripted.cluster.members) member.host.resume();
  expectOnlyRenewedLease();
  expect(scripted.leader).toBe(leader);
});
