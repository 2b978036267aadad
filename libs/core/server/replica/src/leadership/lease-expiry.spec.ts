import { assertDefined, encodeUtf8 } from '@conclave/base';
import { LeaseGrantRequest, PutRequest, RequestField } from '@conclave/wire';
import { proposal } from '../member-proposal.js';
import { MiniCluster } from '../testing/mini-cluster.js';

const LEASES = 1_500;
const LOCK = BigInt(LEASES + 1);
const TTL_MS = 6_000;
const LOCK_TTL_MS = 3_000;
const STEP_MS = 20;

/** Returns a cluster in which `LEASES` leases and then a lock are about to expire. */
function beforeMassExpiry() {
  const cluster = new MiniCluster({ members: 1, seed: 1 });
  cluster.until('a leader', () => cluster.leader !== undefined);
  cluster.advance(1_000);
  const replica = assertDefined(cluster.leader, 'a leader').running;
  const propose = (field: number, body: Uint8Array) =>
    replica.propose(proposal(field, body), 7_000, () => undefined);
  const grantWithKey = (ID: bigint, ttlMs: number): void => {
    propose(RequestField.LEASE_GRANT, LeaseGrantRequest.encode({ ID, TTL: ttlMs / 1_000 }));
    const put = PutRequest.create({ key: encodeUtf8(`k${ID}`), lease: ID });
    propose(RequestField.PUT, PutRequest.encode(put));
  };
  for (let id = 1n; id <= LEASES; id++) grantWithKey(id, TTL_MS);
  cluster.advance(TTL_MS - LOCK_TTL_MS);
  grantWithKey(LOCK, LOCK_TTL_MS);
  cluster.advance(LOCK_TTL_MS);
  return { cluster, machine: replica.machine };
}

test('a mass expiry proceeds in small batches, with a short lock first and a revision per lease', () => {
  const { cluster, machine } = beforeMassExpiry();
  const { leases, store } = machine;
  expect(leases.size).toBe(LEASES + 1);
  const { revision } = store;
  const afterPoll = new Map<number, { left: number; hasLock: boolean }>();
  cluster.afterTask = () => {
    if (leases.size > LEASES) return;
    afterPoll.set(cluster.nowMs, { left: leases.size, hasLock: leases.exists(LOCK) });
  };
  cluster.until('the first batch', () => leases.size <= LEASES, 500 + STEP_MS);
  cluster.until('the last batch', () => leases.size === 0, 12 * STEP_MS);
  const polls = [...afterPoll.values()];
  expect(polls[0]?.hasLock).toBe(false);
  const batches = polls.map(({ left }, i) => (polls[i - 1]?.left ?? LEASES + 1) - left);
  expect(batches).toEqual([...Array<number>(11).fill(128), 93]);
  expect(store.revision).toBe(revision + LEASES + 1);
});
