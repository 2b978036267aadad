/** `migrate --from-data-dir` gives every WAL entry the outcome that it had in etcd. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AuthService,
  KvService,
  LeaseService,
  MaintenanceService,
  PutRequest,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { runApp, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { type EtcdSlot, StockEtcd } from '../testing/etcd/stock-etcd.js';
import { ROOT, addUsers, observeState } from '../testing/etcd/sample-state.js';
import { ETCD_RELEASES } from '../testing/etcd/releases.js';

const QUOTA_BYTES = 1_000_000;
const FLAGS = ['--auto-compaction-retention', '1s', '--quota-backend-bytes', `${QUOTA_BYTES}`];

function put(key: string, lease = 0n): RequestOp {
  const requestPut = PutRequest.create({ key: encodeUtf8(key), lease });
  return { request: { $case: 'requestPut', requestPut } };
}

function nested(op: RequestOp): RequestOp {
  return { request: { $case: 'requestTxn', requestTxn: TxnRequest.create({ success: [op] }) } };
}

/** Sends the requests on which releases differ. Returns etcd's version. */
async function exercise(endpoint: string): Promise<string> {
  const client = new RawClient(endpoint);
  const login = async (name: string, password: string): Promise<{ token: string }> => ({
    token: (await client.call(AuthService.authenticate, { name, password })).token,
  });
  const [root, ann] = [await login('root', 'secret'), await login('ann', 'secret2')];
  const attempt = (op: RequestOp): Promise<string> =>
    client.call(KvService.txn, { success: [op] }, ann).then(
      () => 'applied',
      (error: Error) => error.message,
    );
  const key = encodeUtf8('of-root');
  await client.call(LeaseService.leaseGrant, { ID: 7n, TTL: 3_600 }, root);
  await client.call(KvService.put, { key, lease: 7n }, root);
  await attempt(put('key-on-foreign-lease', 7n));
  await attempt(nested(put('nested-without-permission')));
  // etcd raises NOSPACE itself, on behalf of a user that is not root.
  const large = { key: encodeUtf8('key-large'), value: new Uint8Array(QUOTA_BYTES) };
  await expect(client.call(KvService.put, large, ann)).rejects.toThrow('space exceeded');
  expect(await attempt(put('key-under-alarm'))).toContain('space exceeded');
  await attempt(nested(put('key-nested-under-alarm')));
  await client.call(KvService.deleteRange, { key }, ann).catch(() => undefined);
  for (const alarm of (await client.call(MaintenanceService.alarm, {}, root)).alarms) {
    await client.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE }, root);
  }
  const { header } = await client.call(KvService.put, { key: encodeUtf8('key-last') }, ann);
  await until('auto-compaction', () =>
    client.call(KvService.range, { key, revision: (header?.revision ?? 0) - 1 }, root).then(
      () => false,
      (error: Error) => error.message.includes('compacted'),
    ),
  );
  const { version } = await client.call(MaintenanceService.status, {}, root);
  client.close();
  return version;
}

async function stateOf(endpoint: string): Promise<unknown> {
  const { hashes, ...state } = (await observeState(endpoint, ROOT)) as { hashes: number[][] };
  const old = await etcdctl(endpoint, [...ROOT, 'get', 'key-of-ann', '--rev', '2']);
  return { ...state, revision: hashes[0]?.[2], isCompacted: old.stderr.includes('compacted') };
}

test.each(ETCD_RELEASES)(
  'the WAL of etcd $name is replayed as that release applied it',
  async (release) => {
    const etcd = await StockEtcd.start(1, [], release);
    let conclave: TestCluster | undefined;
    try {
      const { dataDir } = etcd.members[0] as EtcdSlot;
      const file = join(dataDir, 'member', 'snap', 'db');
      await etcd.stop();
      const initial = fs.readFileSync(file);
      await etcd.start(FLAGS);
      await addUsers(etcd.endpoints);
      const version = await exercise(etcd.endpoints);
      const expected = await stateOf(etcd.endpoints);
      await etcd.stop('SIGKILL');
      // With the initial database, every request has to come from the WAL.
      fs.writeFileSync(file, initial);
      conclave = await TestCluster.start({
        members: 1,
        before: async ({ members: [member] }) => {
          const { name, peerUrl, dataDir: target } = member as EtcdSlot;
          const { code, stderr } = await runApp('cli', [
            'migrate',
            '--from-data-dir',
            dataDir,
            '--etcd-version',
            version,
            `--data-dir=${target}`,
            `--name=${name}`,
            `--initial-cluster=${name}=${peerUrl}`,
            `--initial-advertise-peer-urls=${peerUrl}`,
          ]);
          expect({ code, stderr }).toEqual({
            code: 0,
            stderr: expect.stringContaining('Put, permission denied'),
          });
        },
      });
      expect(await stateOf(conclave.endpoints)).toEqual(expected);
    } finally {
      await conclave?.stop();
      await etcd.remove();
    }
  },
);
