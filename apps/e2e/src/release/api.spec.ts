/**
 * Every metric, HTTP route and gRPC method of commit 8a0dfd4 is still served
 * (`testdata/release/8a0dfd4-surface`).
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Status } from '@conclave/base';
import { UserSession, base64, currentRevision } from '../testing/release/observed-state.js';
import { type HttpRequestSpec, sendHttp, startHttp } from '../testing/clients/json-client.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, startApp } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import {
  memberFlags,
  missingLines,
  probeMethod,
  surfaceLines,
  waitUntilServing,
} from '../testing/release/releases.js';

const SERVICES = ['node', 'gateway', 'discovery'] as const;
const CLUSTER_SERVICES = ['node', 'gateway'] as const;
type Service = (typeof SERVICES)[number];

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

const directory = mkdtempSync(join(tmpdir(), 'conclave-release-api-'));
const running: TestProcess[] = [];
let endpoints: Record<Service, string>;

beforeAll(async () => {
  const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const [node = '', peer = '', gateway = '', discovery = ''] = addresses;
  endpoints = { node, gateway, discovery };
  const flags: Record<Service, string[]> = {
    node: [...memberFlags(join(directory, 'm'), node, peer), '--enable-v2', '--metrics=extensive'],
    gateway: [
      `--listen-client-urls=http://${gateway}`,
      `--endpoints=http://${peer}`,
      '--enable-v2',
    ],
    discovery: [`--listen-client-urls=http://${discovery}`, `--data-dir=${join(directory, 'd')}`],
  };
  const started = SERVICES.map((service) => {
    const server = startApp(service, flags[service]);
    running.push(server);
    return waitUntilServing(server, endpoints[service]);
  });
  await Promise.all(started);
});

afterAll(async () => {
  await Promise.all(running.map((server) => server.stop()));
  rmSync(directory, { recursive: true, force: true });
});

/** Returns the HTTP status without waiting for the body, which never ends for a watch or WebSocket. */
function statusOf(endpoint: string, spec: HttpRequestSpec): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const request = startHttp(endpoint, spec, (response) => {
      resolve(response.statusCode);
      request.destroy();
    });
    request.on('upgrade', (response, socket) => {
      resolve(response.statusCode);
      socket.destroy();
    });
    request.on('timeout', () => request.destroy(new Error(`${spec.path}: timed out`)));
    request.on('error', reject).end(spec.body);
  });
}

/** Sends the requests of a routes file in order. A line is `METHOD PATH [(FORM)] STATUS`. */
async function expectRoutes(
  service: Service,
  requestFor: (method: string, path: string, form?: string) => HttpRequestSpec,
): Promise<void> {
  const expected = surfaceLines(`routes-${service}`);
  const actual: string[] = [];
  for (const line of expected) {
    const [, method = '', path = '', form] = /^(\S+) (\S+)(?: \((.*)\))? \d+$/.exec(line) ?? [];
    const status = await statusOf(endpoints[service], requestFor(method, path, form));
    actual.push(line.replace(/\d+$/, String(status)));
  }
  expect(actual).toEqual(expected);
}

/** Creates what the v3 routes operate on, and returns the bodies of those that reject `{}`. */
async function prepareV3Requests(service: Service): Promise<Record<string, object>> {
  const session = new UserSession(endpoints[service]);
  const { ID } = await session.call<{ ID: string }>('lease/grant', { TTL: 600 });
  const name = base64(`${service}-election`);
  await session.call('election/campaign', { name, lease: ID, value: base64('leader') });
  const heldLock = { name: base64(`${service}-held`), lease: ID };
  const { key: lockKey } = await session.call<{ key: string }>('lock/lock', heldLock);
  const key = base64('key');
  const user = { name: 'user', password: 'password' };
  const role = { role: 'role' };
  return {
    'kv/range': { key },
    'kv/put': { key, value: base64('value') },
    'kv/deleterange': { key },
    'kv/compaction': { revision: await currentRevision(session) },
    'lease/grant': { ID: 1, TTL: 600 },
    'lease/revoke': { ID: 1 },
    'lease/timetolive': { ID },
    'lease/keepalive': { ID },
    // Already revoked, which is why the release recorded status 404.
    'kv/lease/revoke': { ID: 1 },
    'kv/lease/timetolive': { ID },
    'lock/lock': { name: base64(`${service}-lock`), lease: ID },
    'lock/unlock': { key: lockKey },
    'election/leader': { name },
    'auth/role/add': { name: role.role },
    'auth/role/grant': { name: role.role, perm: { key } },
    'auth/role/get': role,
    'auth/role/revoke': { ...role, key },
    'auth/role/delete': role,
    'auth/user/add': user,
    'auth/user/grant': { user: user.name, ...role },
    'auth/user/get': { name: user.name },
    'auth/user/changepw': user,
    'auth/user/revoke': { name: user.name, ...role },
    'auth/user/delete': { name: user.name },
    watch: { create_request: { key } },
  };
}

// This test runs first, because the release exposed these metrics before any client request.
test.each(SERVICES)('%s exposes every released metric with its type', async (service) => {
  const { body } = await sendHttp(endpoints[service], { path: '/metrics', method: 'GET' });
  expect(missingLines(`metrics-${service}`, body.match(/(?<=^# TYPE ).*/gm) ?? [])).toEqual([]);
});

test.each(CLUSTER_SERVICES)('each route of %s returns its released status', async (service) => {
  const bodies = await prepareV3Requests(service);
  await expectRoutes(service, (method, path, form = '') => {
    if (method === 'WEBSOCKET') {
      const headers = {
        connection: 'Upgrade',
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-key': randomBytes(16).toString('base64'),
      };
      return { method: 'GET', path, headers };
    }
    const [, route] = /^\/v3(?:beta)?\/(.*)/.exec(path) ?? [];
    if (route === undefined) return { method, path, headers: FORM, body: form };
    return { method, path, body: JSON.stringify(bodies[route] ?? {}) };
  });
});

test('each route of discovery returns its released status', async () => {
  const created = await sendHttp(endpoints.discovery, { path: '/new?size=3', method: 'GET' });
  const token = created.body.trim().split('/').pop() as string;
  await expectRoutes('discovery', (method, template) => {
    const path = template.replace('TOKEN', token).replace('ID', 'abc001');
    if (method === 'POST') return { method, path, body: '{"size":3}' };
    if (method !== 'PUT') return { method, path };
    const body = String(new URLSearchParams({ value: `m=http://${endpoints.node}` }));
    return { method, path, headers: FORM, body };
  });
});

test.each(CLUSTER_SERVICES)('%s serves every released gRPC method', async (service) => {
  const unknown = '/etcdserverpb.KV/Unknown';
  const client = new RawClient(endpoints[service], { deadlineMs: 60_000 });
  try {
    const paths = [unknown, ...surfaceLines(`rpcs-${service}`)];
    const results = await Promise.all(paths.map((path) => probeMethod(client, path)));
    const unimplemented = paths.filter((_, i) => results[i] === `status ${Status.UNIMPLEMENTED}`);
    expect(unimplemented).toEqual([unknown]);
    // A server that had crashed would have returned other errors.
    await client.status();
  } finally {
    client.close();
  }
});
