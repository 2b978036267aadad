/**
 * Writes a state that uses every feature, and reads it back with etcdctl, for backup and migration
 * tests.
 */
import { Random, encodeUtf8 } from '@conclave/base';
import { AlarmAction, AlarmRequest, AlarmType } from '@conclave/wire';
import { etcdctl } from '../cluster/cluster.js';
import { RawClient } from '../clients/raw-client.js';

export const ROOT = ['--user', 'root:secret'];
export const ANN = ['--user', 'ann:secret2'];

/** Writes puts, range deletions, leases, a revocation, rejected requests and a compaction. */
export async function writeSampleState(
  endpoint: string,
  writes: number,
  seed: number,
): Promise<void> {
  const random = new Random(seed);
  const client = new RawClient(endpoint);
  for (let lease = 1n; lease <= 4n; lease++) await client.leaseGrant(lease, 3_600);
  for (let i = 0; i < writes; i++) {
    const key = encodeUtf8(`key-${random.below(60)}`);
    const lease = random.below(4) === 0 ? random.pick([1n, 3n]) : 0n;
    if (random.below(5) > 0)
      await client.put({ key, value: new Uint8Array(random.below(500)), lease });
    else await client.deleteRange({ key, rangeEnd: encodeUtf8(random.below(2) ? 'key-3' : '') });
    if (i === Math.floor(writes / 2)) {
      const held = { key: encodeUtf8('held'), lease: 2n };
      await client.put(held);
      await client.leaseRevoke(2n);
      await expectRejected(client, held.key, held.lease, 'lease not found');
      await client.compact({ revision: Math.floor(writes / 4) });
    }
  }
  await alarm(client, AlarmAction.ACTIVATE);
  await expectRejected(client, encodeUtf8('refused'), 0n, 'space exceeded');
  await alarm(client, AlarmAction.DEACTIVATE);
  await client.put({ key: encodeUtf8('last'), value: encodeUtf8('acknowledged') });
  client.close();
}

async function expectRejected(
  client: RawClient,
  key: Uint8Array,
  lease: bigint,
  reason: string,
): Promise<void> {
  const reported = await client.put({ key, lease }).then(
    () => 'nothing',
    (error: Error) => error.message,
  );
  if (!reported.includes(reason))
    throw new Error(`expected the put to fail with "${reason}", got: ${reported}`);
}

async function alarm(client: RawClient, action: AlarmAction): Promise<void> {
  const request = AlarmRequest.create({ action, memberID: 5n, alarm: AlarmType.NOSPACE });
  await client.callBytes('/etcdserverpb.Maintenance/Alarm', AlarmRequest.encode(request));
}

/** Adds users and roles, and enables authentication. */
export async function addUsers(endpoints: string): Promise<void> {
  const commands = [
    ['user', 'add', 'root:secret'],
    ['user', 'grant-role', 'root', 'root'],
    ['user', 'add', 'ann:secret2'],
    ['role', 'add', 'writer'],
    ['role', 'grant-permission', 'writer', 'readwrite', 'key-', '--prefix'],
    ['user', 'grant-role', 'ann', 'writer'],
    ['auth', 'enable'],
    [...ANN, 'put', 'key-of-ann', 'hers'],
  ];
  for (const command of commands) await outputOf(endpoints, command);
  // This leaves a rejected request in the log.
  const { code } = await etcdctl(endpoints, [...ANN, 'put', 'other', 'no']);
  if (code !== 1) throw new Error('a put without permission succeeded');
}

async function outputOf(endpoints: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdctl(endpoints, args);
  if (code !== 0) throw new Error(`etcdctl ${args.join(' ')}: ${stderr}`);
  return stdout;
}

/** Returns all state that etcdctl can observe. `as` holds the credential flags. */
export async function observeState(
  endpoints: string,
  as: readonly string[] = [],
): Promise<unknown> {
  const query = (...args: string[]): Promise<string> => outputOf(endpoints, [...as, ...args]);
  const hashes = JSON.parse(await query('endpoint', 'hashkv', '-w', 'json')) as {
    HashKV: { hash: number; compact_revision: number; header: { revision: number } };
  }[];
  const { kvs } = JSON.parse(await query('get', '', '--from-key', '-w', 'json')) as {
    kvs: unknown;
  };
  const leases = (await query('lease', 'list')).match(/^[0-9a-f]+$/gm)?.sort() ?? [];
  const held = leases.map((id) => query('lease', 'timetolive', id, '--keys'));
  const users = (await query('user', 'list')).trim().split('\n').filter(Boolean);
  const roles = (await query('role', 'list')).trim().split('\n').filter(Boolean);
  return {
    hashes: hashes.map(({ HashKV: { hash, compact_revision, header } }) => {
      return [hash, compact_revision, header.revision];
    }),
    kvs,
    leases: (await Promise.all(held)).map(leaseText),
    users: await Promise.all(users.map((name) => query('user', 'get', name))),
    roles: await Promise.all(roles.map((name) => query('role', 'get', name))),
  };
}

/** Removes the remaining TTL and sorts the keys, which etcd returns in no particular order. */
function leaseText(text: string): string {
  const [, keys = ''] = /keys\(\[(.*)\]\)/.exec(text) ?? [];
  const sorted = keys.split(' ').sort().join(' ');
  return text.replace(/remaining\(\d+s\)/, '').replace(keys, sorted);
}
