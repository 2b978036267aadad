/**
 * Upgrades a cluster member by member under load, from the first release and from a build without
 * features. The feature number is raised after the last member. Until then a member can be
 * downgraded, unless its state was migrated to a newer format. Afterwards the older build can
 * neither start on the data nor join, and quotas can be set.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { testWithCommits } from '@conclave/testkit/prerequisites';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { CURRENT_FEATURE, featuresOf } from '../testing/release/features.js';
import {
  Incrementer,
  Writer,
  counterValue,
  hashesAt,
  missingWrites,
} from '../testing/cluster/load.js';
import {
  changeMembership,
  conclavectl,
  memberIds,
  waitForRemoval,
} from '../testing/cluster/membership.js';
import { freePorts } from '../testing/ports.js';
import {
  type MemberBuild,
  bundleRelease,
  httpGet,
  run,
  startApp,
  tool,
  until,
} from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

/** A higher feature number requires finalization. */
const AUTOMATIC_FEATURE = 9;
const PAUSE_MS = 100;

let cluster: TestCluster;

/** Returns the member and cluster versions from `/version`. */
async function versionsOf({ clientUrl }: MemberSlot): Promise<Record<string, string>> {
  return JSON.parse((await httpGet(`${clientUrl}/version`)).body) as Record<string, string>;
}

/** Restarts a member with a build that supports features up to `supported`. */
async function restart(member: MemberSlot, build: MemberBuild, supported: number): Promise<void> {
  await member.process.stop('SIGTERM');
  member.build = build;
  cluster.startMember(member);
  await cluster.ready();
  expect((await featuresOf(member))[1]).toBe(supported);
}

/** Waits for the process to exit with code 1, and returns its output. */
async function refusalOf(member: Pick<MemberSlot, 'process'>): Promise<string> {
  await until('the older build ends', () => member.process.exit !== null);
  expect(member.process.exit?.code).toBe(1);
  return member.process.output;
}

jest.setTimeout(300_000);

const RELEASE = 'e6a71f5';

async function bundleWithoutFeatures(): Promise<void> {
  const built = await run(process.execPath, [...tool('build/bundle.ts'), '--feature-max', '0']);
  if (built.code !== 0) throw new Error(`cannot build: ${built.stderr}`);
}

const withHistory = testWithCommits(RELEASE) === test ? describe : describe.skip;

// reversible-upgrade.spec.ts also downgrades members.
sampledEach<[name: string, older: MemberBuild, feature: number]>(
  withHistory,
  [['the first release', `node-${RELEASE}`, 2]],
  [['a build without features', 'node-feature-0', 0]],
)('from %s', (_name, older, had) => {
  const isMigrated = older === `node-${RELEASE}`;
  // The first release words this message slightly differently.
  const refused = new RegExp(
    `this cluster uses feature number ${CURRENT_FEATURE}, (but )?this build supports up to ${had}` +
      `(: start a build|; run a release) that supports ${CURRENT_FEATURE}`,
  );

  beforeAll(async () => {
    await (isMigrated ? bundleRelease(RELEASE) : bundleWithoutFeatures());
    cluster = await TestCluster.start({ members: 4, gateways: 2, build: older });
  });

  afterAll(() => cluster.stop());

  test('the cluster raises its feature number after the last member is upgraded under load', async () => {
    const [m1, m2, m3, m4] = cluster.members as [MemberSlot, MemberSlot, MemberSlot, MemberSlot];
    const endpoint = (i: number): string => (cluster.gateways[i % 2] as GatewaySlot).clientUrl;
    const writers = [0, 1].map((i) => new Writer(`w${i}`, endpoint(i), PAUSE_MS).start());
    const counters = [0, 1].map((i) =>
      new Incrementer(`counter${i}`, endpoint(i), PAUSE_MS).start(),
    );
    const reader = new RawClient(endpoint(0));
    const members = [m1, m2, m3].map((m) => new RawClient(m.clientUrl));
    try {
      await until('the older build uses all it has', async () => {
        return (await featuresOf(m1)).every((feature) => feature === had);
      });
      await until('the cluster has a version', async () => {
        return (await versionsOf(m1)).etcdcluster !== 'not_decided';
      });
      const before = await versionsOf(m1);
      await restart(m1, 'node', CURRENT_FEATURE);
      await restart(m2, 'node', CURRENT_FEATURE);
      // With mixed builds, the number is not raised, and lease grants and snapshots still work.
      expect(await versionsOf(m1)).toEqual({ ...before, etcdserver: '3.7.1' });
      expect((await cluster.etcdctl(['lease', 'grant', '600'])).code).toBe(0);
      expect(await featuresOf(m1)).toEqual([had, CURRENT_FEATURE]);
      const setQuota = ({ clientUrl }: MemberSlot) =>
        conclavectl(clientUrl, ['quota', 'set', 'a/', '--keys', '1', '--command-timeout', '30s']);
      expect((await setQuota(m1)).stderr).toContain('run conclavectl upgrade status');
      if (isMigrated) expect((await setQuota(m3)).stderr).toContain('does not support quotas');
      // A voter must be removed in the older build's way, or that build would keep it as a
      // learner.
      const id = (await memberIds(cluster.endpoints)).get(m4.name) as string;
      expect(await changeMembership(m1, ['member', 'remove', id])).toMatchObject({ code: 0 });
      await waitForRemoval(m4);
      cluster.forget(m4);
      if (!isMigrated) {
        await restart(m2, older, had);
        expect(await featuresOf(m2)).toEqual([had, had]);
        await restart(m2, 'node', CURRENT_FEATURE);
      }
      await restart(m3, 'node', CURRENT_FEATURE);
      await until('the number is raised on every member', async () => {
        const all = await Promise.all(cluster.members.map(featuresOf));
        return all.every(([feature]) => feature === AUTOMATIC_FEATURE);
      });
      await until('the version of the cluster is that of the present build', async () => {
        return (await versionsOf(m3)).etcdcluster === '3.7.0';
      });
      expect(await setQuota(m1)).toMatchObject({ code: 0 });
      expect(await conclavectl(m1.clientUrl, ['upgrade', 'finalize'])).toMatchObject({ code: 0 });

      await m1.process.stop('SIGTERM');
      m1.build = older;
      cluster.startMember(m1);
      expect(await refusalOf(m1)).toMatch(
        isMigrated ? /(CONCLAVE-FORMAT|identity).* 2\b/ : refused,
      );
      m1.build = 'node';
      cluster.startMember(m1);
      await cluster.ready();

      const load = [...writers, ...counters];
      await Promise.all(load.map((one) => one.stop()));
      expect(load.flatMap((one) => one.failures)).toEqual([]);
      for (const writer of writers) expect(await missingWrites(reader, writer)).toEqual([]);
      for (const counter of counters) {
        expect(await counterValue(reader, counter.key)).toBe(counter.acknowledged);
      }
      const revision = (await reader.range({ key: Uint8Array.of(1) })).header?.revision ?? 0;
      expect(new Set(await hashesAt(members, revision)).size).toBe(1);
    } finally {
      await Promise.all([...writers, ...counters].map((one) => one.stop()));
      for (const client of [...members, reader]) client.close();
    }
  });

  test('an older build fails to join, logs the reason, and creates no data directory', async () => {
    const [peerPort, clientPort] = await freePorts(2);
    const peerUrl = `http://127.0.0.1:${peerPort}`;
    // Refused until all members have been connected for five seconds.
    const add = ['member', 'add', 'm5', '--learner', '--peer-urls', peerUrl];
    await until('a learner is added', async () => (await cluster.etcdctl(add)).code === 0);
    const initial = [...cluster.members, { name: 'm5', peerUrl }];
    const dataDir = join(cluster.directory, 'm5');
    const start = (build: MemberBuild): MemberSlot['process'] =>
      startApp(build, [
        '--name=m5',
        `--data-dir=${dataDir}`,
        '--initial-cluster-state=existing',
        `--listen-peer-urls=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--listen-client-urls=http://127.0.0.1:${clientPort}`,
        `--advertise-client-urls=http://127.0.0.1:${clientPort}`,
        `--initial-cluster=${initial.map((m) => `${m.name}=${m.peerUrl}`).join(',')}`,
      ]);
    const refusing = start(older);
    expect(await refusalOf({ process: refusing })).toMatch(refused);
    expect(existsSync(join(dataDir, 'member', 'identity'))).toBe(false);
    const present = start('node');
    await until('the present build has joined', () => present.output.includes('ready to serve'));
    await present.stop('SIGKILL');
  });
});
