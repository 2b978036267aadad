/** Operators' slips at start-up, on a cluster with TLS and authentication. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { requiring } from '@conclave/testkit/prerequisites';
import { AUTO_JOIN, logged, wipe } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { archived, markAsNew } from '../testing/cluster/continuous-backup.js';
import { runApp } from '../testing/process.js';

type Three = [MemberSlot, MemberSlot, MemberSlot];

const READY = 'ready to serve client requests';
const FORCE = '--force-new-cluster';
const PASSWORD = 'secret';

const UNSHARE = ['unshare', '--pid', '--fork', '--mount-proc'];
const inPidNamespace = requiring(
  test,
  'PID namespaces',
  spawnSync('unshare', [...UNSHARE.slice(1), 'true']).status === 0,
);

let cluster: TestCluster;

async function withClient<T>(
  { clientUrl }: MemberSlot,
  use: (client: Client) => Promise<T>,
): Promise<T> {
  const secure = cluster.tls && { tls: cluster.tls, user: { name: 'root', password: PASSWORD } };
  const client = new Client({ endpoints: clientUrl, timeoutMs: 60_000, ...secure });
  return use(client).finally(() => client.close());
}

const valueAt = (member: MemberSlot): Promise<string> =>
  withClient(member, async ({ kv }) => Buffer.from((await kv.get('key'))?.value ?? []).toString());

/** Starts the member, and returns its exit code and output. */
async function exits(member: MemberSlot, flags: readonly string[]): Promise<string> {
  const started = { ...member };
  cluster.startMember(started, [`--initial-cluster=${initialCluster()}`, ...flags]);
  const { code } = await started.process.ended;
  return `${code} ${started.process.output}`;
}

const initialCluster = (): string => cluster.members.map((m) => `${m.name}=${m.peerUrl}`).join();
const stopAll = () => Promise.all(cluster.members.map(({ process }) => process.stop('SIGTERM')));

function filesOf({ dataDir }: MemberSlot): string[] {
  return fs.readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).map((name) => {
    const { size, mtimeMs } = fs.statSync(join(dataDir, name));
    return `${name} ${size} ${mtimeMs}`;
  });
}

describe('three members', () => {
  beforeAll(async () => {
    const before = async ({ directory, members }: TestCluster): Promise<void> => {
      fs.writeFileSync(join(directory, 'password'), PASSWORD);
      for (const member of members) member.flags = [`--root-password-file=${directory}/password`];
    };
    cluster = await TestCluster.start({
      members: 3,
      tls: true,
      flags: ['--bcrypt-cost=4'],
      before,
    });
    await withClient(cluster.members[0] as MemberSlot, ({ kv }) => kv.put('key', 'production'));
  });
  afterAll(() => cluster.stop());

  test('a dry run prints the plan and changes nothing', async () => {
    const [a, , c] = cluster.members as Three;
    expect(await exits(a, ['--dry-run'])).toMatch(/^0 [^]*plan: continue\nreason: .* holds member/);
    await c.process.stop('SIGTERM');
    const files = filesOf(c);
    expect(await exits(c, ['--dry-run', FORCE])).toMatch(
      /^1 [^]*plan: refuse\n.*can form a quorum/,
    );
    const empty = { ...c, dataDir: `${c.dataDir}.unmounted` };
    expect(await exits(empty, ['--dry-run'])).toMatch(
      /^1 [^]*plan: refuse\n.*wiped data directory/,
    );
    expect([filesOf(c), fs.existsSync(empty.dataDir)]).toEqual([files, false]);
  });

  inPidNamespace('a dry run in another container recognizes the running member', async () => {
    const [a] = cluster.members as Three;
    expect(await exits({ ...a, launcher: UNSHARE }, ['--dry-run'])).toMatch(
      /^0 [^]*plan: continue/,
    );
  });

  test('a copy of a directory is refused, and starts as its own cluster as advised', async () => {
    const [a, , c] = cluster.members as Three;
    const copy = { ...(await cluster.reserve('copy')), flags: c.flags };
    fs.cpSync(c.dataDir, copy.dataDir, { recursive: true });
    cluster.startMember(c);
    await logged(c, READY);
    expect(await exits(copy, [])).toMatch(/^1 [^]*is already running at .* To run a copy as a/);
    cluster.startMember(copy, [FORCE]);
    await logged(copy, READY);
    expect(await valueAt(copy)).toBe('production');
    await withClient(copy, async ({ kv, cluster: members }) => {
      await kv.put('key', 'staging');
      expect(await members.members()).toMatchObject([{ name: 'copy', peerUrls: [copy.peerUrl] }]);
    });
    await copy.process.stop('SIGKILL');
    // It then refuses the original's backup.
    expect(fs.readFileSync(join(copy.dataDir, 'member/join'), 'utf8')).toContain('"isCopy":true');
    for (const member of [a, c]) {
      expect(await valueAt(member)).toBe('production');
    }
  });

  test('a host on which the restore failed does not start, and the others serve', async () => {
    const [a, b, c] = cluster.members as Three;
    const file = join(cluster.directory, 'today.backup');
    await withClient(a, async ({ maintenance }) =>
      fs.promises.writeFile(file, maintenance.snapshot()),
    );
    await stopAll();
    const restored = [a, b, c].map((m) => ({ ...m, dataDir: `${m.dataDir}.restored` })) as Three;
    const flags = [`--initial-cluster=${initialCluster()}`, '--initial-cluster-token=restore-1'];
    for (const member of restored.slice(0, 2)) {
      const own = [
        `--data-dir=${member.dataDir}`,
        `--name=${member.name}`,
        `--initial-advertise-peer-urls=${member.peerUrl}`,
      ];
      expect(await runApp('cli', ['snapshot', 'restore', file, ...own, ...flags])).toMatchObject({
        code: 0,
      });
      cluster.startMember(member, flags);
    }
    await logged(restored[0], READY);
    expect(await exits(restored[2], flags)).toMatch(
      /^1 [^]*was restored from a backup, but .* is empty/,
    );
    await Promise.all(restored.slice(0, 2).map(({ process }) => process.stop('SIGKILL')));
  });

  test('a flag in a shared configuration splits no cluster', async () => {
    const outputs = await Promise.all(cluster.members.map((member) => exits(member, [FORCE])));
    for (const output of outputs) expect(output).toMatch(/^1 [^]*have the flag too/);
    for (const member of cluster.members) cluster.startMember(member);
    await cluster.ready();
    expect(
      await withClient(cluster.members[0] as MemberSlot, (c) => c.cluster.members()),
    ).toHaveLength(3);
  });
});

exhaustiveOnly(test)('an interrupted join and restore are finished', async () => {
  const before = async ({ directory, members }: TestCluster): Promise<void> => {
    const url = `file://${directory}/archive`;
    await markAsNew(url);
    for (const member of members) member.flags = ['--backup-url', url, '--restore-from', url];
  };
  cluster = await TestCluster.start({
    members: 2,
    flags: AUTO_JOIN,
    before,
  });
  try {
    const [a, b] = cluster.members as Three;
    await archived(cluster, (await withClient(a, ({ kv }) => kv.put('key', 'value'))).revision);
    await Promise.all([a, b].map(wipe));
    // Damage interrupts the restore after the decision is stored.
    const archive = join(cluster.directory, 'archive');
    const parts = fs
      .readdirSync(archive, { recursive: true, withFileTypes: true })
      .filter((found) => found.isFile() && found.parentPath.includes('/parts'))
      .map(
        ({ parentPath, name }) =>
          [join(parentPath, name), fs.readFileSync(join(parentPath, name))] as const,
      );
    for (const [file] of parts) fs.writeFileSync(file, 'damaged');
    for (const member of [a, b]) cluster.startMember(member);
    await Promise.race([a.process.ended, b.process.ended]);
    await stopAll();
    const records = [a, b].map(({ dataDir }) =>
      fs.readFileSync(join(dataDir, 'member', 'join'), 'utf8'),
    );
    expect(records.join()).toContain('"restorePoint":"{');

    for (const [file, bytes] of parts) fs.writeFileSync(file, bytes);
    for (const member of [a, b]) cluster.startMember(member);
    await cluster.ready();
    expect(await valueAt(b)).toBe('value');
  } finally {
    await cluster.stop();
  }
});
