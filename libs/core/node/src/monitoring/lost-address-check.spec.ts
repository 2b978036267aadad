import { SETTINGS_DEFAULT } from '@conclave/member';
import type { PeerReport } from '@conclave/recovery';
import type { Replica } from '@conclave/replica';
import { LostAddressCheck } from './lost-address-check.js';

const [OLD, NEW] = ['http://10.0.0.1:2380', 'http://[fd00::2]:2380'];
const [NAME, ALIAS] = ['http://n1:2380', 'http://alias:2380'];
const DEFAULT = SETTINGS_DEFAULT.advertisePeerURLs.join();
const SELF = { clusterId: 7n, memberId: 1n, members: [] };
const PEER = { ...SELF, memberId: 2n };
const STRANGER = { ...PEER, clusterId: 8n };

/** A member without a leader. `response` is that of its registered URL, or null if the request fails. */
function fixture(registered: string, advertised: string, response: PeerReport | null) {
  const members = [
    { id: 1n, name: 'n1', peerURLs: [registered] },
    { id: 2n, name: 'n2', peerURLs: [] },
  ];
  const replica = {
    ...SELF,
    leaderId: 0n,
    electionMs: 1_000,
    appliedIndex: 9,
    commitIndex: 9,
    machine: { members },
  };
  const log = jest.fn();
  const query = jest.fn(async () => response ?? Promise.reject(new Error('connection refused')));
  const check = new LostAddressCheck({
    config: { advertisePeerURLs: [advertised], listenPeerURLs: ['http://0.0.0.0:2380'] },
    probe: { log, info: jest.fn(), clear: jest.fn() },
    replica: replica as unknown as Replica,
    query,
  });
  const reasonAfter = async (...timesMs: number[]): Promise<string | undefined> => {
    for (const nowMs of timesMs) await check.poll(nowMs);
    return check.result?.reason;
  };
  return { replica, log, query, reasonAfter };
}

test.each([
  ['swapped addresses', OLD, NEW, PEER, `, where n2 responds, but advertises ${NEW}`],
  ['swapped addresses with unchanged flags', OLD, OLD, PEER, ', where n2 responds'],
  ['swapped names', NAME, ALIAS, PEER, `, where n2 responds, but advertises ${ALIAS}`],
  ['an abandoned address', OLD, NEW, null, `, but advertises ${NEW}`],
  ['an address that another cluster has taken', OLD, NEW, STRANGER, `, but advertises ${NEW}`],
])('reports %s once', async (_name, registered, advertised, response, detail) => {
  const { log, reasonAfter } = fixture(registered, advertised, response);
  expect(await reasonAfter(0, 3_000, 60_000)).toBe(`it is registered at ${registered}${detail}`);
  expect(log).toHaveBeenCalledTimes(1);
});

test.each([
  ['NAT that does not route back', OLD, OLD, null],
  ['NAT, and a name for its address', OLD, NAME, null],
  ['NAT, and the default flags', OLD, DEFAULT, null],
  ['a proxy that leads to this member', OLD, NEW, SELF],
  ['a proxy that passes no member ID', OLD, NEW, { clusterId: 7n, members: [] }],
  ['a load balancer or a stale DNS record', NAME, NAME, PEER],
  ['a name that does not resolve yet', NAME, NEW, null],
])('does not report %s', async (_name, registered, advertised, response) => {
  const { log, reasonAfter } = fixture(registered, advertised, response);
  expect(await reasonAfter(0, 3_000, 60_000)).toBeUndefined();
  expect(log).not.toHaveBeenCalled();
});

test('waits for an election and for the replay of the log, and ends with the outage', async () => {
  const { replica, query, reasonAfter } = fixture(OLD, NEW, PEER);
  await reasonAfter(0, 2_999);
  replica.commitIndex++;
  await reasonAfter(3_000);
  expect(query).not.toHaveBeenCalled();
  replica.appliedIndex++;
  expect(await reasonAfter(3_001, 3_002)).toBeDefined();
  expect(query).toHaveBeenCalledTimes(1);
  replica.leaderId = 2n;
  expect(await reasonAfter(3_003)).toBeUndefined();
});
