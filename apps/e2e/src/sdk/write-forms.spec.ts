/** Sends every method that accepts a write ID: twice to Conclave, and guarded to etcd, which has no IDs. */
import { randomBytes } from 'node:crypto';
import {
  Status,
  WRITE_ID,
  WRITE_TRAILER_BYTES,
  concatBytes,
  encodeUtf8,
  formatSessionUuid,
  guardOf,
  setWriteTrailer,
} from '@conclave/base';
import { isExhaustive } from '@conclave/testkit/exhaustive';
import {
  EtcdError,
  LeaseService,
  MaintenanceService,
  METHODS_BY_PATH,
  METHOD_ROWS,
  type MethodDescriptor,
} from '@conclave/wire';
import {
  LEASE,
  sampleRequest,
} from '../../../../libs/core/server/api/src/testing/sample-requests.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ETCD_RELEASES, PEER_ETCD } from '../testing/etcd/releases.js';
import { until } from '../testing/process.js';
import { CURRENT_FEATURE, featuresOf } from '../testing/release/features.js';
import { etcd } from '../testing/sdk-servers.js';

const WRITES = METHOD_ROWS.filter(({ rule }) => rule.repeat === 'session').map(({ path }) => path);

function guarded(path: string, fields = sampleRequest(path)): [Uint8Array, Record<string, string>] {
  const { request } = METHODS_BY_PATH.get(path) as MethodDescriptor<object, unknown>;
  const body = request.encode(request.create(fields));
  const message = concatBytes([body, new Uint8Array(WRITE_TRAILER_BYTES)]);
  setWriteTrailer(message, guardOf(path), 1, 1);
  const session = formatSessionUuid(Date.now(), randomBytes(10).toString('hex'));
  return [message, { [WRITE_ID]: `${session}/-` }];
}

test('a repeated write returns its first result from a gateway and from a member', async () => {
  const cluster = await TestCluster.start({ members: 1, gateways: 1, flags: ['--bcrypt-cost=4'] });
  const [gateway, member] = [cluster.gateways[0]!, cluster.members[0]!];
  const clients = [gateway, member].map(({ clientUrl }) => new RawClient(new URL(clientUrl).host));
  const [first, second] = clients as [RawClient, RawClient];
  const grant = '/etcdserverpb.Lease/LeaseGrant';
  const requests: [string, object?][] = [
    [grant, { TTL: 600 }],
    [grant, { ID: 7n, TTL: 600 }],
    ['/etcdserverpb.KV/Put', { key: encodeUtf8('leased'), lease: 7n }],
    ['/etcdserverpb.Auth/UserAdd', { name: 'ann', password: 'a' }],
    ['/etcdserverpb.Auth/RoleAdd', { name: 'a' }],
    // A v2 response has the current Raft index. The alarm stops the writes of keys, so it is last.
    ...WRITES.filter((path) => path !== '/conclave.V2/Do')
      .toSorted((a, b) => +a.endsWith('Alarm') - +b.endsWith('Alarm'))
      .map((path): [string] => [path]),
  ];
  try {
    await until('write IDs', async () => (await featuresOf(member))[0] === CURRENT_FEATURE);
    const attempts = [];
    for (const [path, fields] of requests) {
      const request = guarded(path, fields);
      attempts.push({ path, request, result: await first.tryCallBytes(path, ...request) });
      // The store's revision changes between the attempts.
      await second.tryCallBytes('/etcdserverpb.KV/Put', Uint8Array.of(10, 1, 122));
      const { result } = attempts.at(-1)!;
      for (const client of clients) {
        expect([path, await client.tryCallBytes(path, ...request)]).toEqual([path, result]);
      }
    }
    expect(attempts.filter(({ result }) => result.ok).length).toBeGreaterThan(WRITES.length / 2);
  } finally {
    for (const client of clients) client.close();
    await cluster.stop();
  }
});

test.each(isExhaustive ? ETCD_RELEASES : [PEER_ETCD])(
  'etcd $name applies no guarded write',
  async (release) => {
    const server = await etcd(release);
    const client = new RawClient(server.address);
    try {
      const grant = LeaseService.leaseGrant;
      await client.callBytes(grant.path, grant.request.encode({ ID: LEASE, TTL: 600 }));
      const revoke = LeaseService.leaseRevoke.path;
      expect(await client.tryCallBytes(revoke, ...guarded(revoke))).toMatchObject({
        text: EtcdError.LEASE_NOT_FOUND,
      });
      const alarm = MaintenanceService.alarm.path;
      expect(await client.tryCallBytes(alarm, ...guarded(alarm, {}))).toMatchObject({ ok: true });
      for (const path of WRITES.filter((one) => one !== revoke && one !== alarm)) {
        const result = await client.tryCallBytes(path, ...guarded(path));
        const isUnknown = !result.ok && result.code === Status.UNIMPLEMENTED;
        if (isUnknown && !/KV|Lease/.test(path)) continue;
        const text = expect.stringContaining('error unmarshalling request');
        expect([path, result]).toEqual([path, { ok: false, code: Status.INTERNAL, text }]);
      }
    } finally {
      client.close();
      await server.close();
    }
  },
  180_000,
);
