/**
 * Edge cases of authentication, on a member and through a gateway. The expected results are those of
 * the newest etcd, and are checked against it. The cases that
 * docs/reference/differences-from-etcd.md declares list etcd's result separately.
 */
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { encodeUtf8 as b } from '@conclave/base';
import {
  AlarmAction,
  AlarmType,
  AuthService,
  Compare,
  DeleteRangeRequest,
  KvService,
  LeaseService,
  MaintenanceService,
  PermissionType,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';
import { TestCluster, memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, isReady, until } from '../testing/process.js';
import { type RawCallError, RawClient } from '../testing/clients/raw-client.js';
import { NEWEST_ETCD } from '../testing/etcd/releases.js';

const OK = 'ok';
const DENIED = '7 etcdserver: permission denied';
const ANONYMOUS = '3 etcdserver: user name is empty';
const UNKNOWN_USER = '9 etcdserver: user name not found';
const BAD_TOKEN = '16 etcdserver: invalid auth token';
const INVALID = { token: 'AbCdEfGhIjKlMnOp.1' };
/** The name of the certificate that has no common name. */
const NAMELESS = '';

let cluster: TestCluster;
const clients: RawClient[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    gateways: 1,
    tls: 'per-process',
    flags: ['--client-cert-auth'],
    gatewayFlags: () => ['--client-cert-auth'],
  });
  for (const name of ['root', 'ann', NAMELESS]) await cluster.pki.certify(name);
  await enableAuth(cluster.gatewayUrl);
});

afterAll(async () => {
  for (const client of clients) client.close();
  await cluster?.stop();
});

const tlsOf = (name: string) => cluster.pki.credentials(name);

function connect(url: string, name: string): RawClient {
  const client = new RawClient(url, { tls: tlsOf(name) });
  clients.push(client);
  return client;
}

/** The user ann may read and write the keys in [m, p), and read the key z. */
async function enableAuth(url: string): Promise<void> {
  const client = connect(url, 'client');
  for (const name of ['root', 'ann']) {
    await client.call(AuthService.userAdd, { name, options: { noPassword: true } });
    await client.call(AuthService.roleAdd, { name });
    await client.call(AuthService.userGrantRole, { user: name, role: name });
  }
  const perm = { permType: PermissionType.READWRITE, key: b('m'), rangeEnd: b('p') };
  await client.call(AuthService.roleGrantPermission, { name: 'ann', perm });
  const single = { permType: PermissionType.READ, key: b('z'), rangeEnd: b('') };
  await client.call(AuthService.roleGrantPermission, { name: 'ann', perm: single });
  await client.put({ key: b('n'), value: b('kept') });
  await client.call(AuthService.authEnable, {});
}

function grpc(response: Promise<unknown>): Promise<string> {
  return response.then(
    () => OK,
    ({ code, text }: RawCallError) => `${code} ${text}`,
  );
}

/** Posts JSON with the certificate that has no common name. Returns the status and the error. */
async function json(url: string, body: object, extra: object = {}): Promise<string> {
  // Without an Accept header, etcd takes its own server certificate for the client's.
  const headers = { Accept: '*/*', ...extra };
  const options = { method: 'POST', agent: false, headers, ...tlsOf(NAMELESS) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve).on('error', reject).end(JSON.stringify(body));
  });
  const text = Buffer.concat(await response.toArray()).toString();
  const { message } = JSON.parse(text) as { message?: string };
  return message === undefined ? OK : `${response.statusCode} ${message}`;
}

function watchResult(client: RawClient, range: object): Promise<string> {
  return new Promise((resolve, reject) => {
    const watch = client.watch({
      response: ({ cancelReason }) => {
        watch.close();
        resolve(cancelReason);
      },
      end: reject,
    });
    watch.create(range);
  });
}

const nested = (fields: Partial<TxnRequest>): RequestOp => ({
  request: { $case: 'requestTxn', requestTxn: TxnRequest.create(fields) },
});

/** Every kind of request that takes a range, with an end that sorts before `key`. */
async function invertedResults(client: RawClient, key: string): Promise<string[]> {
  const range = { key: b(key), rangeEnd: b('a') };
  const requestRange = RangeRequest.create(range);
  const requestDeleteRange = DeleteRangeRequest.create({ ...range, prevKv: true });
  const requestPut = PutRequest.create({ key: b('o') });
  const read: RequestOp = { request: { $case: 'requestRange', requestRange } };
  const remove: RequestOp = { request: { $case: 'requestDeleteRange', requestDeleteRange } };
  const put: RequestOp = { request: { $case: 'requestPut', requestPut } };
  const responses = [
    client.range(range),
    client.deleteRange(range),
    client.txn({ success: [read] }),
    client.txn({ compare: [Compare.create(range)], success: [put] }),
    client.txn({ success: [put], failure: [read] }),
    client.txn({ success: [nested({ success: [remove] })] }),
  ];
  return [...new Set(await Promise.all(responses.map(grpc)))];
}

async function results(url: string): Promise<Record<string, unknown>> {
  const [ann, nameless, unknown] = ['ann', NAMELESS, 'client'].map((name) => connect(url, name));
  if (!ann || !nameless || !unknown) throw new Error('a client is missing');

  const range = { key: Buffer.from('n').toString('base64') };
  const invalid = { Authorization: INVALID.token };
  return {
    'JSON, no common name: range': await json(`${url}/v3/kv/range`, range),
    'JSON, no common name: put': await json(`${url}/v3/kv/put`, range),
    'JSON, no common name: user list': await json(`${url}/v3/auth/user/list`, {}),
    'gRPC, no common name: range': await grpc(nameless.range({ key: b('n') })),
    'gRPC, no common name: user list': await grpc(nameless.call(AuthService.userList, {})),
    'gRPC, no common name: status': await grpc(nameless.call(MaintenanceService.status, {})),
    'gRPC, no common name: lease grant': await grpc(
      nameless.call(LeaseService.leaseGrant, { TTL: 60 }),
    ),
    'gRPC, unknown user: status': await grpc(unknown.call(MaintenanceService.status, {})),
    'gRPC, unknown user: range': await grpc(unknown.range({ key: b('n') })),
    'AuthStatus: anonymous': await json(`${url}/v3/auth/status`, {}),
    'AuthStatus: no common name': await grpc(nameless.call(AuthService.authStatus, {})),
    'AuthStatus: unknown user': await grpc(unknown.call(AuthService.authStatus, {})),
    'AuthStatus: invalid token': await grpc(ann.call(AuthService.authStatus, {}, INVALID)),
    'AuthStatus: invalid token, JSON': await json(`${url}/v3/auth/status`, {}, invalid),
    'empty txn: anonymous': await json(`${url}/v3/kv/txn`, {}),
    'empty txn: no common name': await grpc(nameless.txn({})),
    'empty txn: unknown user': await grpc(unknown.txn({})),
    'empty txn: invalid token': await grpc(ann.call(KvService.txn, {}, INVALID)),
    'txn with a compare: anonymous': await json(`${url}/v3/kv/txn`, { compare: [range] }),
    'nested empty txn: anonymous': await json(`${url}/v3/kv/txn`, {
      success: [{ request_txn: {} }],
    }),
    'inverted range: permitted key': await invertedResults(ann, 'n'),
    'inverted range: other key': await invertedResults(ann, 'p'),
    'inverted range: single key': await grpc(ann.range({ key: b('z'), rangeEnd: b('aa') })),
    'inverted range: keys left': (await ann.range({ key: b('n') })).count,
    'inverted watch: permitted key': await watchResult(ann, { key: b('n'), rangeEnd: b('a') }),
    'inverted watch: other key': await watchResult(ann, { key: b('p'), rangeEnd: b('a') }),
    ...(await resultsWithoutSpace(url, ann)),
  };
}

async function resultsWithoutSpace(url: string, ann: RawClient): Promise<Record<string, string>> {
  const root = connect(url, 'root');
  const { header } = await root.call(MaintenanceService.status, {});
  const alarm = { memberID: header?.memberId ?? 0n, alarm: AlarmType.NOSPACE };
  await root.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.ACTIVATE });
  const key = Buffer.from('n').toString('base64');
  const found = {
    'NOSPACE: anonymous put': await json(`${url}/v3/kv/put`, { key }),
    'NOSPACE: anonymous txn': await json(`${url}/v3/kv/txn`, {
      success: [{ request_put: { key } }],
    }),
    'NOSPACE: denied put': await grpc(ann.put({ key: b('a') })),
    'NOSPACE: permitted put': await grpc(ann.put({ key: b('o') })),
  };
  await root.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE });
  return found;
}

const JSON_ANONYMOUS = '400 etcdserver: user name is empty';
const NO_SPACE = 'etcdserver: mvcc: database space exceeded';
const EXPECTED = {
  'NOSPACE: anonymous put': JSON_ANONYMOUS,
  'NOSPACE: anonymous txn': JSON_ANONYMOUS,
  'NOSPACE: denied put': `8 ${NO_SPACE}`,
  'NOSPACE: permitted put': `8 ${NO_SPACE}`,
  'JSON, no common name: range': JSON_ANONYMOUS,
  'JSON, no common name: put': JSON_ANONYMOUS,
  'JSON, no common name: user list': JSON_ANONYMOUS,
  'gRPC, no common name: range': DENIED,
  'gRPC, no common name: user list': DENIED,
  'gRPC, no common name: status': DENIED,
  'gRPC, no common name: lease grant': DENIED,
  'gRPC, unknown user: status': UNKNOWN_USER,
  'gRPC, unknown user: range': UNKNOWN_USER,
  'AuthStatus: anonymous': OK,
  'AuthStatus: no common name': OK,
  'AuthStatus: unknown user': OK,
  'AuthStatus: invalid token': BAD_TOKEN,
  'AuthStatus: invalid token, JSON': '401 etcdserver: invalid auth token',
  'empty txn: anonymous': OK,
  'empty txn: no common name': OK,
  'empty txn: unknown user': OK,
  'empty txn: invalid token': BAD_TOKEN,
  'txn with a compare: anonymous': JSON_ANONYMOUS,
  'nested empty txn: anonymous': JSON_ANONYMOUS,
  'inverted range: permitted key': [OK],
  'inverted range: other key': [DENIED],
  'inverted range: single key': OK,
  'inverted range: keys left': 1,
  'inverted watch: permitted key': 'mvcc: watcher range is empty',
  'inverted watch: other key':
    'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
};

const ETCD_DIFFERS = {
  'NOSPACE: anonymous put': `429 ${NO_SPACE}`,
  'NOSPACE: anonymous txn': `429 ${NO_SPACE}`,
  'inverted range: single key': DENIED,
  'gRPC, no common name: user list': ANONYMOUS,
  'gRPC, no common name: status': OK,
  'gRPC, no common name: lease grant': OK,
  'gRPC, unknown user: status': OK,
  'gRPC, unknown user: range': DENIED,
  'nested empty txn: anonymous': OK,
};

test('a member and a gateway return the expected results', async () => {
  for (const url of [cluster.members[0]?.clientUrl as string, cluster.gatewayUrl]) {
    expect({ url, ...(await results(url)) }).toEqual({ url, ...EXPECTED });
  }
});

test('etcd returns the same results', async () => {
  const [clientPort, peerPort] = await freePorts(2);
  const clientUrl = `https://127.0.0.1:${clientPort}`;
  const peerUrl = `https://127.0.0.1:${peerPort}`;
  const dataDir = join(cluster.directory, 'etcd');
  const etcd = new TestProcess(NEWEST_ETCD.etcd, [
    ...memberAddressFlags({ name: 'etcd', dataDir, clientUrl, peerUrl }),
    '--initial-cluster',
    `etcd=${peerUrl}`,
    ...cluster.pki.serverFlags('m1'),
    '--client-cert-auth',
  ]);
  cluster.started.push(etcd);
  await until('etcd is ready', () => isReady(etcd));
  await enableAuth(clientUrl);
  expect(await results(clientUrl)).toEqual({ ...EXPECTED, ...ETCD_DIFFERS });
});
