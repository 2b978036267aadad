/**
 * Tries every route on every port of a member and a gateway, as a stranger, as an ordinary user and as the
 * page of another site. All certificates are from one CA, as in most setups of etcd. The access matrix in
 * `apps/gateway` crosses the RPCs with the protocols and the member's states.
 */
import * as http from 'node:http';
import * as https from 'node:https';
import { PEER_NAME } from '@conclave/sockets';
import { type Hello, METHODS_BY_HTTP_PATH, METHOD_ROWS } from '@conclave/wire';
import { openRawLink } from '../../../../libs/core/transport/peer-links/src/testing/raw-link.js';
import {
  HTTP_ROUTES,
  PUBLIC_PATHS,
  bodyOf,
  conditionsOf,
  pathsInSource,
} from '../../../gateway/src/testing/http-routes.js';
import { AUTO_JOIN } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';

const KEY = decodeURIComponent(
  HTTP_ROUTES.find(([, path]) => path.startsWith('/api/keys/'))?.[1].slice(10) ?? '',
);
const VALUE = 'hunter2-hunter2';
const PAGE = { origin: 'https://news.example', 'sec-fetch-site': 'cross-site' };
/** The name of the certificate, and the headers. A browser presents root's certificate for any page. */
const CALLERS = { stranger: ['stranger', {}], user: ['app', {}], page: ['root', PAGE] } as const;

interface Route {
  readonly method: string;
  readonly path: string;
  readonly body?: string | undefined;
  /** The callers other than root that receive a successful response. */
  readonly serves: 'all' | 'users' | 'none';
}

const key = btoa(KEY);
/** Each RPC takes the fields that it knows. */
const FIELDS = JSON.stringify({
  ...{ key, name: key, value: key, create_request: { key, start_revision: 1 } },
  ...{ success: [{ request_range: { key } }], peerURLs: ['https://127.0.0.1:1'] },
  leader: { name: key, key },
});
/** These name no key, or one of the user's own. */
const WITHOUT_KEYS = /^\/v3\/(kv\/)?lease\/|\/alarm$/;
const RPCS = [...METHODS_BY_HTTP_PATH].map(([path, method]): Route => {
  const permission = METHOD_ROWS.find((row) => row.path === method.path)?.permission;
  const isOpen = permission === 'open' || permission === 'optional';
  const serves = isOpen
    ? 'all'
    : permission === 'user' || WITHOUT_KEYS.test(path)
      ? 'users'
      : 'none';
  return { method: 'POST', path, body: FIELDS, serves };
});
const PEER_PAGES = ['/members', '/members/survey', '/members/hashkv', '/downgrade/enabled'];
const LINKS = ['/link', '/raft', '/raft/snapshot', '/raft/reverse'];
const JOINS = ['status', 'announce', 'add', 'promote'].map((type): Route => {
  const ids = { clusterId: '1', memberId: '2', name: 'm9', feature: 99, confirms: false };
  const body = JSON.stringify({
    type,
    token: 'etcd-cluster',
    peerURLs: ['https://127.0.0.1:1'],
    ...ids,
  });
  return { method: 'POST', path: '/join', body, serves: 'none' };
});
const ROUTES: readonly Route[] = [
  ...RPCS,
  ...HTTP_ROUTES.map(([method, path, permission]): Route => ({
    method,
    path,
    body: bodyOf(path),
    serves: permission === 'user' ? 'users' : 'none',
  })),
  { method: 'POST', path: '/v3beta/kv/range', body: FIELDS, serves: 'none' },
  ...[...PUBLIC_PATHS, ...PEER_PAGES].map((path): Route => ({
    method: 'GET',
    path,
    serves: 'all',
  })),
  ...LINKS.map((path): Route => ({ method: 'GET', path, serves: 'none' })),
  ...JOINS,
];
const AGENT = new https.Agent({ keepAlive: true });

let cluster: TestCluster;
let member: MemberSlot;
let ports: Record<string, string>;

/** Resolves with the first part of the body, because a stream does not end. */
function send(url: string, { method, path, body }: Route, certificate: string, page: object) {
  const headers = { 'content-type': 'application/json', ...conditionsOf(method, path)[0], ...page };
  const isTls = url.startsWith('https');
  const agent = isTls && AGENT;
  const options = { method, path, headers, agent, ...cluster.pki.credentials(certificate) };
  return new Promise<{ status: number; text: string }>((resolve, reject) => {
    const { request } = isTls ? https : http;
    const sent = request(url, options, (response) => {
      const finish = (text = ''): void => {
        resolve({ status: response.statusCode ?? 0, text });
        if (!('content-length' in response.headers)) sent.destroy();
      };
      response.setEncoding('utf8').once('data', finish).once('end', finish);
    });
    sent.on('error', reject).end(body);
  });
}

async function asRoot(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.etcdctlWithTls(member.clientUrl, args, 'root');
  expect({ args, code, stderr }).toMatchObject({ code: 0 });
  return stdout;
}

async function state(): Promise<string[]> {
  const lists = [
    ['get', '', '--prefix'],
    ['member', 'list'],
    ['user', 'list'],
    ['role', 'list'],
  ];
  return Promise.all(lists.map((args) => asRoot(...args)));
}

beforeAll(async () => {
  const [own, gateway] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [
    string,
    string,
  ];
  cluster = await TestCluster.start({
    members: 1,
    gateways: 1,
    tls: 'per-process',
    untrustedPeers: true,
    flags: [...AUTO_JOIN, '--client-cert-auth', '--enable-v2', `--listen-metrics-urls=${own}`],
    gatewayFlags: () => ['--client-cert-auth', `--listen-metrics-urls=${gateway}`],
    async before({ pki }) {
      for (const name of ['root', 'app', 'stranger']) await pki.certify(name);
      await pki.certify('g1', undefined, ['127.0.0.1', PEER_NAME]);
    },
  });
  member = cluster.members[0] as MemberSlot;
  ports = {
    "the member's client port": member.clientUrl,
    "the member's peer port": member.peerUrl,
    "the member's metrics port": own,
    "the gateway's client port": cluster.gatewayUrl,
    "the gateway's metrics port": gateway,
  };
  await asRoot('put', KEY, VALUE);
  for (const user of ['root', 'app']) await asRoot('user', 'add', user, '--no-password');
  await asRoot('auth', 'enable');
});

afterAll(() => {
  AGENT.destroy();
  return cluster.stop();
});

test.each(Object.entries(CALLERS))(
  'no route gives the %s more than the table allows',
  async (caller, [certificate, page]) => {
    const before = await state();
    const wrong: string[] = [];
    for (const [port, url] of Object.entries(ports)) {
      for (const route of ROUTES) {
        const { status, text } = await send(url, route, certificate, page);
        const isServed = status < 300 && !/"error"|"canceled":true/.test(text);
        // As in etcd, any name in a certificate counts as a user where no permission is needed.
        const mayServe = route.serves === 'all' || (route.serves === 'users' && caller !== 'page');
        const leaks = [VALUE, btoa(VALUE)].some((secret) => text.includes(secret));
        if (leaks || (isServed && !mayServe))
          wrong.push(`${route.method} ${route.path} on ${port}: ${status} ${text}`);
      }
    }
    expect(wrong).toEqual([]);
    expect(await state()).toEqual(before);
  },
);

test('the same requests succeed for root, and a join for a server', async () => {
  const reads = ROUTES.filter(
    ({ method, path }) =>
      path === '/v3/kv/range' || (method === 'GET' && path === `/api/keys/${KEY}`),
  );
  expect(reads).toHaveLength(2);
  for (const url of [member.clientUrl, cluster.gatewayUrl]) {
    for (const route of reads)
      expect((await send(url, route, 'root', {})).text).toMatch(
        new RegExp(`${VALUE}|${btoa(VALUE)}`),
      );
  }
  for (const route of JOINS) {
    const statuses = [];
    for (const [certificate, page] of [
      ['g1', {}],
      ['app', {}],
      ['g1', PAGE],
    ] as const)
      statuses.push((await send(member.peerUrl, route, certificate, page)).status);
    expect(statuses).toEqual([200, 403, 403]);
  }
});

test("only a server's certificate opens a link as a gateway", async () => {
  const ids = { clusterId: 0n, from: 0n, to: 0n, incarnation: 1n, session: 0n, feature: 0 };
  const hello: Hello = { type: 'hello', role: 'gateway', name: 'g', peerURLs: [], ...ids };
  const admitted: string[] = [];
  for (const certificate of ['stranger', 'app', 'root', 'g1']) {
    for (const path of LINKS.slice(0, -1)) {
      const { ws, response } = await openRawLink(
        member.peerUrl + path,
        hello,
        cluster.pki.credentials(certificate),
      );
      ws.terminate();
      if (response.type !== 'refusal') admitted.push(`${certificate} ${path}`);
    }
  }
  expect(admitted).toEqual(['g1 /link']);
});

test('every route in the source of the servers has a row', () => {
  const peerSources = [
    'core/node/src/peers',
    'core/node/src/auth',
    'core/node/src/monitoring',
    'core/node/src/startup',
    'core/transport/peer-links',
    'core/server/recovery',
    'optional/auto-join/join-node',
  ];
  const paths = [...pathsInSource(), ...pathsInSource(peerSources)];
  expect(paths).toEqual(expect.arrayContaining(['/metrics', '/join', '/raft/reverse']));
  expect(paths.filter((path) => !ROUTES.some((route) => route.path.startsWith(path)))).toEqual([]);
});
