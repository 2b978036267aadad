/**
 * The flags, variables, config file keys, metrics, methods, routes, log fields and exit codes of
 * commit e6a71f5 (`testdata/release/e6a71f5.json`) are unchanged. Additions are allowed. `answers`
 * in that file was recorded from the release's processes:
 *
 *     REWRITE=1 E2E_DIST=<its dist> CONCLAVE_E2E=1 npx jest release/surface
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DISCOVERY_METRICS } from '@conclave/base';
import { GATEWAY_CATALOGUE, NODE_CATALOGUE } from '@conclave/telemetry';
import { sendHttp } from '../testing/clients/json-client.js';
import { TESTDATA_DIR } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { type Bundle, type TestProcess, bundle, run, startApp } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { probeMethod, waitUntilServing } from '../testing/release/releases.js';
import { loadConfig } from '../../../node/src/features.js';

type Service = 'node' | 'gateway' | 'discovery';
type Table<T> = Record<string, T>;

interface RecordedResults {
  /** The result of an empty request to each method: a status, or the word `message`. */
  rpcs: Table<string>;
  /** The status of each request; `TOKEN` stands for a token of the discovery service. */
  http: Record<Service, Table<number>>;
  metrics: Record<Service, Table<string>>;
  /** Fields of each log line. */
  logs: Record<Service, Table<string[]>>;
  exits: Table<number | null>;
  /** The exit code or signal after SIGTERM. */
  ends: Table<number | string | null>;
}

/** Released log messages and their current wording. They must keep their fields. */
const REWORDED_LOGS: Table<string> = {
  'the feature number of the cluster was raised: every member supports it':
    'updated cluster feature number',
  'the event loop was held up': 'event loop was blocked',
  'leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk':
    'leader failed to send out heartbeat on time; took too long, leader is overloaded or its event loop was blocked',
  'linked to member': 'connected to member',
  'link to member lost': 'lost connection to member',
};

interface Release {
  /** Flags with their defaults. */
  readonly flags: Record<Service, Table<string>>;
  /** Flag names of earlier etcd releases: their current names, and those that are ignored. */
  readonly olderNames: Table<string>;
  readonly ignoredNames: Table<'bool' | 'value'>;
  /** Keys in sections of the config file, and their flags. */
  readonly sections: Table<string>;
  /** Type and labels. */
  readonly metrics: Record<Service, Table<string[]>>;
  readonly answers: RecordedResults;
}

const FILE = join(TESTDATA_DIR, 'release/e6a71f5.json');
const RELEASE = JSON.parse(readFileSync(FILE, 'utf8')) as Release;
const { flags, answers: PROMISED } = RELEASE;
const SERVICES: readonly Service[] = ['node', 'gateway', 'discovery'];

let directory: string;
let processes: Record<Service, TestProcess>;
const endpoints = {} as Record<Service, string>;
const seen: RecordedResults = {
  rpcs: {},
  http: { node: {}, gateway: {}, discovery: {} },
  metrics: { node: {}, gateway: {}, discovery: {} },
  logs: { node: {}, gateway: {}, discovery: {} },
  exits: {},
  ends: {},
};

/** Returns every flag with its default value, overridden by `own`. */
function allFlags(service: Service, own: Table<string>): Table<string> {
  return { ...flags[service], ...own };
}

function asArguments(settings: Table<string>): string[] {
  return Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'conclave-surface-'));
  const ports = await freePorts(4);
  const [client, peer, gateway, discovery] = ports.map((port) => `127.0.0.1:${port}`) as [
    ...[string, string, string, string],
  ];
  Object.assign(endpoints, { node: client, gateway, discovery });
  const member = allFlags('node', {
    name: 'm',
    'data-dir': join(directory, 'm'),
    'initial-cluster': `m=http://${peer}`,
    'listen-client-urls': `http://${client}`,
    'advertise-client-urls': `http://${client}`,
    'listen-peer-urls': `http://${peer}`,
    'initial-advertise-peer-urls': `http://${peer}`,
  });
  const front = allFlags('gateway', {
    endpoints: `http://${peer}`,
    'listen-client-urls': `http://${gateway}`,
  });
  const variables = Object.entries(front).map(([name, value]) => [
    `CONCLAVE_GATEWAY_${name.toUpperCase().replaceAll('-', '_')}`,
    value,
  ]);
  const registry = allFlags('discovery', {
    'listen-client-urls': `http://${discovery}`,
    'data-dir': join(directory, 'd'),
  });
  processes = {
    node: startApp('node', asArguments(member)),
    gateway: startApp('gateway', [], Object.fromEntries(variables)),
    discovery: startApp('discovery', asArguments(registry)),
  };
  for (const service of SERVICES) await waitUntilServing(processes[service], endpoints[service]);
});

afterAll(async () => {
  await Promise.all(SERVICES.map((service) => processes?.[service].stop()));
  if (process.env['REWRITE']) {
    writeFileSync(FILE, `${JSON.stringify({ ...RELEASE, answers: seen }, null, 1)}\n`);
  }
});

/** Returns 0 if the request fails. */
async function statusOf(service: Service, request: string): Promise<number> {
  const [method = '', path = ''] = request.split(' ');
  const asked = { method, path, ...(method === 'POST' ? { body: '{}' } : {}) };
  return sendHttp(endpoints[service], asked).then(
    ({ status }) => status,
    () => 0,
  );
}

/**
 * Checks that every released entry is unchanged. With `REWRITE`, the entries are being recorded
 * instead.
 */
function expectUnchanged<T>(now: Table<T>, promised: Table<T>): void {
  if (process.env['REWRITE']) return;
  expect(Object.fromEntries(Object.keys(promised).map((name) => [name, now[name]]))).toEqual(
    promised,
  );
}

test('each method returns its released result for an empty request', async () => {
  const client = new RawClient(endpoints.node, { deadlineMs: 60_000 });
  // The Leader method fails unless the election has a leader.
  await client.callBytes('/v3electionpb.Election/Campaign', new Uint8Array(0));
  for (const path of Object.keys(PROMISED.rpcs)) {
    seen.rpcs[path] = await probeMethod(client, path);
  }
  client.close();
  expectUnchanged(seen.rpcs, PROMISED.rpcs);
});

test.each(SERVICES)('each route of %s returns its released status', async (service) => {
  const made = await sendHttp(endpoints.discovery, { path: '/new?size=1', method: 'GET' });
  const token = made.body.trim().split('/').pop() as string;
  for (const request of Object.keys(PROMISED.http[service])) {
    seen.http[service][request] = await statusOf(service, request.replace('TOKEN', token));
  }
  expectUnchanged(seen.http[service], PROMISED.http[service]);
});

test.each(SERVICES)('each metric of %s has its type and labels', async (service) => {
  const { body } = await sendHttp(endpoints[service], { path: '/metrics', method: 'GET' });
  for (const [, name = '', type = ''] of body.matchAll(/^# TYPE (\S+) (\S+)$/gm)) {
    seen.metrics[service][name] = type;
  }
  expectUnchanged(seen.metrics[service], PROMISED.metrics?.[service] ?? {});
  const catalogue = {
    node: NODE_CATALOGUE,
    gateway: GATEWAY_CATALOGUE,
    discovery: DISCOVERY_METRICS,
  }[service];
  const now = catalogue.map((metric) => [metric.name, [metric.type, ...metric.labels]]);
  expectUnchanged(Object.fromEntries(now), RELEASE.metrics[service]);
});

test('each flag is accepted, and means the same as its variable and its config file key', () => {
  const configOf = (args: readonly string[], environment: Table<string> = {}): unknown => {
    const loaded = loadConfig(args, environment);
    return loaded.type === 'run' ? loaded.config : loaded;
  };
  const own = allFlags('node', { name: 'm', 'initial-cluster': 'm=http://localhost:2380' });
  const older = Object.entries(RELEASE.olderNames).map(([name, now]) => [name, own[now]]);
  const ignored = Object.entries(RELEASE.ignoredNames).map(([name, type]) => [
    name,
    type === 'bool' ? 'true' : 'x',
  ]);
  const names: Table<string> = { ...own, ...Object.fromEntries([...older, ...ignored]) };
  const expected = configOf(asArguments(names));
  expect(expected).toMatchObject({ name: 'm' });
  for (const prefix of ['ETCD_', 'CONCLAVE_']) {
    const variables = Object.entries(names).map(([name, value]) => [
      prefix + name.toUpperCase().replaceAll('-', '_'),
      value,
    ]);
    expect(configOf([], Object.fromEntries(variables))).toEqual(expected);
  }
  const file = join(directory, 'all.yaml');
  writeFileSync(file, JSON.stringify(names));
  expect(configOf(['--config-file', file])).toEqual(expected);
  const sections: Table<unknown> = { ...own };
  for (const [key, flag] of Object.entries(RELEASE.sections)) {
    delete sections[flag];
    const path = key.split('.');
    const last = path.pop() as string;
    let at = sections;
    for (const part of path) at = (at[part] ??= {}) as Table<unknown>;
    at[last] = own[flag];
  }
  writeFileSync(file, JSON.stringify(sections));
  expect(configOf(['--config-file', file])).toEqual(expected);
});

test('command lines exit with their released codes', async () => {
  const ends = Object.keys(PROMISED.exits).map(async (line): Promise<[string, number | null]> => {
    const [app, ...args] = line.split(' ');
    const result = await run(process.execPath, [bundle(app as Bundle), ...args], {
      timeoutMs: 200_000,
    });
    return [line, result.code];
  });
  seen.exits = Object.fromEntries(await Promise.all(ends));
  expectUnchanged(seen.exits, PROMISED.exits);
});

test('each program exits as released after SIGTERM, and its log lines keep their fields', async () => {
  for (const service of SERVICES) {
    const { output } = processes[service];
    const { code, signal } = await processes[service].stop('SIGTERM');
    seen.ends[service] = signal ?? code;
    for (const line of `${output}`.split('\n').filter((text) => text.startsWith('{'))) {
      const fields = JSON.parse(line) as Table<unknown>;
      seen.logs[service][String(fields['msg'])] = Object.keys(fields).sort();
    }
    const promised = PROMISED.ends?.[service] ?? seen.ends[service];
    expect([service, seen.ends[service]]).toEqual([service, promised]);
    const lines = Object.entries(PROMISED.logs?.[service] ?? {}).map(
      ([text, fields]) => [REWORDED_LOGS[text] ?? text, fields] as const,
    );
    // A message may be reworded, but a message that still exists must keep its fields.
    const kept = lines.filter(([text]) => seen.logs[service][text] !== undefined);
    expect(kept.length).toBeGreaterThan(process.env['REWRITE'] ? -1 : 0);
    for (const [text, fields] of kept) {
      expect([text, seen.logs[service][text]]).toEqual([text, expect.arrayContaining(fields)]);
    }
  }
});
