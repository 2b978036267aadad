/**
 * Upgrades a cluster from the real build of the previous release, downgrades it and upgrades it again,
 * all under load and with a continuous backup. One gateway is never upgraded.
 *
 * This test guards the rule that nothing is written in a new format before finalization: the previous
 * release reopens every data directory, receives a snapshot, and restores the backups and the archive.
 * If a change makes it fail, see "Change a stored format" in docs/internals/extending.md.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { testWithCommits } from '@conclave/testkit/prerequisites';
import { RawClient } from '../testing/clients/raw-client.js';
import {
  type GatewaySlot,
  type MemberSlot,
  TestCluster,
  memberAddressFlags,
} from '../testing/cluster/cluster.js';
import {
  FullWatcher,
  Incrementer,
  Writer,
  counterValue,
  nextWrite,
} from '../testing/cluster/load.js';
import {
  address,
  changeMembership,
  grow,
  leaderOf,
  memberIds,
  verifyWrites,
  waitForRemoval,
} from '../testing/cluster/membership.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import {
  type Bundle,
  type CliBuild,
  type MemberBuild,
  PREVIOUS_RELEASE,
  type TestProcess,
  bundleRelease,
  healthy,
  httpGet,
  runApp,
  startApp,
  until,
} from '../testing/process.js';

const OLD = PREVIOUS_RELEASE;
const PREVIOUS_VERSION = '0.7.0';
const PREVIOUS_FEATURE = 14;
const COMMIT = expect.stringMatching(/^[\da-f]{8}/);
const VERSION: string = JSON.parse(readFileSync(join(REPO_ROOT, 'package.json'), 'utf8')).version;
/** How the previous release reports a file that it skips or replaces instead of failing. */
const FORMAT_COMPLAINT =
  /unsupported|cannot (read|decode)|failed to (read|load)|damaged|corrupt\b/i;
/** Compressed, and large enough for a blob file. */
const LARGE_VALUE = randomBytes(20_000).toString('hex');

const PAUSE_MS = 300;

const running: { stop(): Promise<unknown> }[] = [];
let cluster: TestCluster;
let directory: string;
let archive: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'conclave-upgrade-'));
  archive = pathToFileURL(mkdtempSync(join(directory, 'archive-'))).href;
});

afterEach(async () => {
  await Promise.all(running.splice(0).map((one) => one.stop()));
  rmSync(directory, { recursive: true, force: true });
});

async function succeed(build: CliBuild, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runApp(build, args, { timeoutMs: 120_000 });
  if (code !== 0) throw new Error(`${args.join(' ')} exited with ${code}: ${stderr}`);
  return stdout;
}

const connection = (): string[] => ['--endpoints', cluster.endpoints, '--command-timeout=30s'];
const conclavectl = (...args: string[]): Promise<string> =>
  succeed('cli', ...args, ...connection());

/** Returns the first output of `upgrade status` to which every member has contributed. */
async function statusOutput(...args: string[]): Promise<string> {
  let output = '';
  await until('every member responds', async () => {
    output = await conclavectl('upgrade', 'status', ...args);
    return !/no response|"supported_feature":null/.test(output);
  });
  return output;
}

async function expectStatus(expected: object): Promise<void> {
  expect(JSON.parse(await statusOutput('-w', 'json'))).toMatchObject(expected);
}

async function restart(member: MemberSlot, build: MemberBuild, signal: NodeJS.Signals = 'SIGTERM') {
  await member.process.stop(signal);
  member.build = build;
  cluster.startMember(member);
  await cluster.ready();
  if (build === `node-${OLD}`) expect(member.process.output).not.toMatch(FORMAT_COMPLAINT);
}

async function restartGateway(build: GatewaySlot['build']): Promise<void> {
  const gateway = cluster.gateways[0] as GatewaySlot;
  await gateway.process.stop('SIGTERM');
  gateway.build = build;
  cluster.startGateway(gateway);
  await cluster.ready();
}

/** Replaces a member with an empty one, which receives a snapshot because the log is cut. */
async function replace(member: MemberSlot, name: string, build: MemberBuild): Promise<MemberSlot> {
  const leader = cluster.members.find((other) => other !== member) as MemberSlot;
  const id = (await memberIds(address(leader))).get(member.name) as string;
  expect(await changeMembership(leader, ['member', 'remove', id])).toMatchObject({ code: 0 });
  await waitForRemoval(member);
  cluster.forget(member);
  await until('every log is cut', () => {
    return cluster.members.every(({ process }) => process.output.includes('compacted Raft logs'));
  });
  const added = await grow(cluster, name, leader, build);
  await until('it has a snapshot', () => added.process.output.includes('applied snapshot'));
  return added;
}

/** Stores one of each kind of row. */
async function storeEverything(name: string): Promise<void> {
  const [, lease = ''] = (await conclavectl('lease', 'grant', '3600')).split(' ');
  await conclavectl('put', `${name}/large`, LARGE_VALUE, '--lease', lease);
  await conclavectl('user', 'add', name, '--no-password');
  await conclavectl('quota', 'set', `${name}/`, '--keys', '10');
  const url = `${cluster.members[0]?.clientUrl}/v2/keys/${name}?value=v2`;
  expect((await fetch(url, { method: 'PUT' })).status).toBe(201);
}

async function expectEverything(member: MemberSlot, name: string): Promise<void> {
  const ask = (...args: string[]) => succeed('cli', ...args, '--endpoints', member.clientUrl);
  expect(await ask('get', `${name}/large`, '--print-value-only')).toBe(`${LARGE_VALUE}\n`);
  expect(await ask('user', 'list')).toContain(name);
  expect(await ask('quota', 'list')).toContain(`${name}/`);
  expect((await httpGet(`${member.clientUrl}/v2/keys/${name}`)).body).toContain('"value":"v2"');
}

async function archiveMetric(name: string): Promise<number> {
  const { body } = await httpGet(`${(await leaderOf(cluster)).clientUrl}/metrics`);
  const line = body.split('\n').find((one) => one.startsWith(`conclave_archive_${name} `));
  return Number(line?.split(' ')[1] ?? 0);
}

/** Restores with one release's conclavectl, and opens the result with the previous release. */
async function expectRestorable(cli: CliBuild, args: string[], revision: number, hash: number) {
  const restored = await TestCluster.start({
    members: 1,
    build: `node-${OLD}`,
    flags: ['--enable-v2'],
    before: async ({ members: [member] }) => {
      const { name, dataDir, peerUrl } = member as MemberSlot;
      const peers = [
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      await succeed(cli, ...args, `--name=${name}`, `--data-dir=${dataDir}`, ...peers);
    },
  });
  running.push(restored);
  const member = restored.members[0] as MemberSlot;
  const client = new RawClient(member.clientUrl);
  expect((await client.hashKv(revision).finally(() => client.close())).hash).toBe(hash);
  await expectEverything(member, 'new');
  await restored.stop();
}

async function expectBackupsRestorable(reader: RawClient): Promise<void> {
  const { hash, header } = await reader.hashKv();
  const revision = header?.revision ?? 0;
  const file = join(directory, 'new.backup');
  await conclavectl('snapshot', 'save', file);
  await expectRestorable(`cli-${OLD}`, ['snapshot', 'restore', file], revision, hash);
  await until('the archive is current', async () => (await archiveMetric('revision')) >= revision);
  const restore = ['backup', 'restore', '--from', archive, `--to-revision=${revision}`];
  for (const cli of [`cli-${OLD}`, 'cli'] as const)
    await expectRestorable(cli, restore, revision, hash);
}

async function upgrade(): Promise<void> {
  const [m1, m2, m3] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await restart(m1, 'node');
  // Until the next release sets its version, this build has that of the previous one.
  const state = VERSION === PREVIOUS_VERSION ? 'none in progress' : 'in progress';
  expect(await statusOutput()).toContain(state);
  await restartGateway('gateway');
  await restart(m2, 'node');
  await restart(m3, 'node');
}

async function runUpgraded(reader: RawClient, watcher: FullWatcher): Promise<void> {
  await storeEverything('new');
  // A compaction beyond the watcher's revision would cancel it.
  await conclavectl('compaction', '--physical', String(watcher.revision));
  await replace(cluster.members[0] as MemberSlot, 'm4', 'node');
  await until('the new release has uploaded a full backup', async () => {
    return (await archiveMetric('full_backups_total{result="success"}')) > 0;
  });
  await expectBackupsRestorable(reader);
  await expectStatus({
    feature: PREVIOUS_FEATURE,
    gateways: [
      { name: 'g1', version: VERSION, commit: COMMIT },
      { name: 'g2', version: PREVIOUS_VERSION },
    ],
  });
}

/** One member is killed, so the previous release replays its log. Another receives a snapshot. */
async function downgrade(): Promise<void> {
  const [first, second, third] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const replaced = await replace(first, 'm5', `node-${OLD}`);
  await restart(second, `node-${OLD}`, 'SIGKILL');
  await restart(third, `node-${OLD}`);
  expect(await statusOutput()).toMatch(RegExp(`none in progress[^]*gateway +${VERSION}`));
  await restartGateway(`gateway-${OLD}`);
  for (const member of [replaced, second, third]) await expectEverything(member, 'new');
  await succeed(`cli-${OLD}`, 'backup', 'verify', '--from', archive, '--latest');
}

const testWithRelease = testWithCommits(OLD);

testWithRelease(
  'an upgrade is undone and repeated without losing a write or an event',
  async () => {
    await bundleRelease(OLD);
    cluster = await TestCluster.start({
      members: 3,
      gateways: 2,
      build: `node-${OLD}`,
      gatewayBuild: `gateway-${OLD}`,
      flags: [
        `--backup-url=${archive}`,
        '--backup-interval=15s',
        '--enable-v2',
        '--snapshot-count=20',
        '--snapshot-catchup-entries=10',
      ],
    });
    running.push(cluster);
    const [{ clientUrl }, unchanged] = cluster.gateways as [GatewaySlot, GatewaySlot];
    await storeEverything('old');
    const writers = [clientUrl, unchanged.clientUrl].map((url, i) =>
      new Writer(`w${i}`, url, PAUSE_MS).start(),
    );
    const counter = new Incrementer('counter', clientUrl, PAUSE_MS).start();
    const watcher = new FullWatcher(clientUrl);
    const reader = new RawClient(clientUrl);
    try {
      const upgraded = (): Promise<void> => runUpgraded(reader, watcher);
      for (const phase of [upgrade, upgraded, downgrade, upgrade]) {
        await phase();
        for (const writer of writers) await nextWrite(writer);
      }

      await counter.stop();
      await verifyWrites(cluster, writers);
      const value = await counterValue(reader, counter.key);
      expect(value).toBeGreaterThanOrEqual(counter.acknowledged);
      expect(value).toBeLessThanOrEqual(counter.acknowledged + counter.unknown);
      const revision = (await reader.range({ key: Uint8Array.of(1) })).header?.revision;
      await until(
        'the watcher is current',
        () => !!watcher.failure || watcher.revision === revision,
      );
      expect(watcher.failure).toBeNull();
      await expectEverything(cluster.members[0] as MemberSlot, 'old');
    } finally {
      await Promise.all([...writers, counter].map((one) => one.stop()));
      for (const one of [watcher, reader]) one.close();
    }
  },
  900_000,
);

testWithRelease(
  'each release uses the discovery service and the registry of the other',
  async () => {
    await bundleRelease(OLD);
    const urls = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`);
    const [serviceUrl = '', clientUrl = '', peerUrl = '', gatewayUrl = ''] = urls;
    const start = async (build: Bundle, url: string, flags: string[]): Promise<TestProcess> => {
      const process = startApp(build, [`--listen-client-urls=${url}`, ...flags]);
      running.push(process);
      await healthy({ name: build, clientUrl: url, process });
      return process;
    };
    const tokens: string[] = [];
    for (const [service, other] of [
      [`-${OLD}`, ''],
      ['', `-${OLD}`],
      [`-${OLD}`, ''],
    ] as const) {
      const registry = [`--data-dir=${join(directory, 'registry')}`];
      const discovery = await start(`discovery${service}`, serviceUrl, registry);
      for (const token of tokens) expect((await httpGet(token)).body).toContain(`m=${peerUrl}`);
      const token = (await httpGet(`${serviceUrl}/new?size=1`)).body.trim();
      const dataDir = join(directory, `m${tokens.push(token)}`);
      const addresses = memberAddressFlags({ name: 'm', dataDir, clientUrl, peerUrl });
      const member = await start(`node${other}`, clientUrl, [...addresses, `--discovery=${token}`]);
      const gateway = await start(`gateway${service}`, gatewayUrl, [`--discovery=${token}`]);
      await succeed('cli', 'put', 'key', 'value', '--endpoints', gatewayUrl);
      await Promise.all([gateway, member, discovery].map((one) => one.stop()));
    }
  },
  300_000,
);
