import { decodeUtf8 } from '@conclave/base';
import { Feature } from '@conclave/statemachine';
import { V2StoreError } from './types.js';
import { RequestField, V2Request, V2Response } from '@conclave/wire';
import {
  MiniCluster,
  type MiniMember,
} from '../../../../core/server/replica/src/testing/mini-cluster.js';
import { v2StoreOf } from './v2-keys.js';

const seed = Number(process.env['SEED'] ?? 61);
const NS_PER_MS = 1_000_000n;

/** Proposes a v2 request, and returns the event's JSON, `{}` without one, or an error code. */
function request(cluster: MiniCluster, fields: Partial<V2Request>): string {
  cluster.until('a leader', () => cluster.leader !== undefined);
  const body = V2Request.encode(V2Request.create(fields));
  const proposal = { field: RequestField.V2, body, session: 0n, sequence: 0, lowestUnanswered: 0 };
  let response = '';
  cluster.leader?.running.propose(proposal, 7_000, (result) => {
    if (!result.ok) response = result.code;
    else if (!result.result.ok) response = result.result.code;
    else response = decodeUtf8(V2Response.decode(result.result.body as Uint8Array).event) || '{}';
  });
  cluster.until('the response', () => response !== '');
  return response;
}

function has(member: MiniMember, path: string): boolean {
  return !(v2StoreOf(member.running.machine).nodeAt(path) instanceof V2StoreError);
}

function hashes(cluster: MiniCluster): Set<string> {
  const all = new Set<string>();
  for (const member of cluster.members) {
    member.running.machine.stateHash((hash) => void all.add(hash));
  }
  cluster.tasks.run();
  return all;
}

test('a new cluster starts its v2 index where etcd does', () => {
  const cluster = new MiniCluster({ members: 3, seed });
  cluster.until('all are ready', () => cluster.members.every((m) => m.running.published));
  // The same index as in a three-member etcd cluster.
  expect(request(cluster, { method: 'PUT', path: '/a' })).toContain('"modifiedIndex":8');
  cluster.until('all have it', () => cluster.members.every((m) => has(m, '/a')));
  cluster.advance(500);
  expect(hashes(cluster).size).toBe(1);
});

test('any leader expires v2 keys, and nothing is written while none is due', () => {
  const features = [Feature.V2, Feature.V2, Feature.V2];
  const cluster = new MiniCluster({ members: 3, seed: seed + 1, features });
  cluster.until('the v2 keys', () =>
    cluster.members.every((m) => m.replica?.machine.feature === Feature.V2),
  );
  for (const path of ['/d/short', '/d/long']) request(cluster, { method: 'PUT', path });
  const wallMs = cluster.leader?.running.clock.wallMs() as number;
  const inMs = (ms: number): bigint => BigInt(Math.floor(wallMs + ms)) * NS_PER_MS;
  const update = { method: 'PUT', prevExist: true };
  request(cluster, { ...update, path: '/d/short', expiration: inMs(20_000) });
  request(cluster, { ...update, path: '/d', expiration: inMs(60_000) });
  cluster.advance(5_000);
  const committed = cluster.leader?.running.commitIndex;
  cluster.advance(10_000);
  expect(cluster.leader?.running.commitIndex).toBe(committed);
  const first = cluster.leader as MiniMember;
  cluster.advance(7_000);
  expect([has(first, '/d/short'), has(first, '/d/long')]).toEqual([false, true]);
  cluster.crash(first);
  cluster.until('another leader', () => cluster.leader !== undefined && cluster.leader !== first);
  cluster.start(first);
  cluster.advance(45_000);
  expect(cluster.members.map((m) => has(m, '/d'))).toEqual([false, false, false]);
  expect(hashes(cluster).size).toBe(1);
});

test('a member yields while it quotes the long values of an event', () => {
  const cluster = new MiniCluster({ members: 1, seed });
  cluster.until(
    'the v2 store',
    () => (cluster.leader?.replica?.machine.feature ?? 0) >= Feature.V2,
  );
  const prefetch = jest.spyOn(cluster.leader!.running.machine, 'prefetch');
  const change = (fields: Partial<V2Request>): unknown => {
    prefetch.mockClear();
    const event = request(cluster, { method: 'PUT', path: '/a', ...fields });
    const yields = prefetch.mock.results.filter(({ value }) => value === false).length;
    return { yields, ...(JSON.parse(event) as object) };
  };
  const [a, b] = [{ value: '<a'.repeat(100_000) }, { value: '"é'.repeat(100_000) }];
  expect(change({ val: 'short' })).toMatchObject({ yields: 0 });
  expect(change({ val: a.value })).toMatchObject({ yields: 1, node: a });
  expect(change({ val: b.value })).toMatchObject({ yields: 2, node: b, prevNode: a });
  for (const failing of [{ prevValue: 'other' }, { prevExist: false }, { method: 'POST' }])
    expect(change(failing)).toEqual({ yields: 0 });
  expect(change({ method: 'DELETE' })).toMatchObject({ yields: 1, prevNode: b });
});
