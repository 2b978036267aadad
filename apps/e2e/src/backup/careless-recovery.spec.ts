/** `conclavectl recover` with crashes, wrong clocks and leftovers, on real files. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { decodeRecoveryRequest } from '@conclave/recovery';
import { exhaustiveOnly, sampledEach } from '@conclave/testkit/exhaustive';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { healthy, httpGet, runApp, startApp, until } from '../testing/process.js';
import { CURRENT_FEATURE, featuresOf } from '../testing/release/features.js';

const FAULTS = { NODE_OPTIONS: `--require=${join(__dirname, '../testing/recovery/faults.cjs')}` };
const ALL_CALLS = 'rename,mkdir,rm,rmdir,unlink,link,copyFile,writeFile';
const OWN_FILES = ['recovery-monday.backup', 'recovery-tmp.txt'];

let cluster: TestCluster;
let m1: MemberSlot;
let file: string;
afterEach(() => cluster.stop());

async function start(members: number, flags: (directory: string) => string[]): Promise<void> {
  const before = async ({ directory, members: all }: TestCluster): Promise<void> => {
    fs.mkdirSync(join(directory, 'backup'));
    for (const one of all) one.flags = flags(directory);
  };
  cluster = await TestCluster.start({ members, before });
  m1 = cluster.members[0] as MemberSlot;
  file = join(cluster.directory, 'today.backup');
  // A backup from the first moments of a cluster predates revision gaps.
  await until(
    'the cluster is finalized',
    async () => (await featuresOf(m1))[0] === CURRENT_FEATURE,
  );
  await put('saved');
  await cli('snapshot', 'save', file);
}

async function cli(...args: string[]): Promise<string> {
  const result = await runApp('cli', args, { env: { CONCLAVECTL_ENDPOINTS: m1.clientUrl } });
  if (result.code !== 0) throw new Error(result.stdout + result.stderr);
  return result.stdout;
}

const put = async (value: string): Promise<number> =>
  JSON.parse(await cli('put', 'k', value, '-w', 'json')).header.revision;
const withBackup = (directory: string) => [`--backup-url=file://${directory}/backup`];

function recoverArgs(action: string, member = m1): string[] {
  const risks = '--accept=lost-writes,needless,live-quorum';
  return [
    'recover',
    action,
    ...(action === 'restore' ? [file] : []),
    risks,
    '--',
    ...cluster.memberArguments(member),
  ];
}

/** Resolves to false if the member exits before it serves. */
async function serves(env = {}): Promise<boolean> {
  cluster.startMember(m1, [], env);
  await until(
    'the start',
    async () =>
      m1.process.exit !== null || (await httpGet(`${m1.clientUrl}/health`)).status === 200,
  );
  return m1.process.exit === null;
}

function archived(revision: number): Promise<void> {
  return until('the upload', async () => {
    const pages = await Promise.all(
      cluster.members.map(({ clientUrl }) => httpGet(`${clientUrl}/metrics`)),
    );
    return pages.some(
      ({ body }) => Number(/^conclave_archive_revision (\S+)/m.exec(body)?.[1]) >= revision,
    );
  });
}

sampledEach<[string, string, string, number]>(
  test,
  [['restore', 'member', 'rename', 4]],
  [
    ['restore', 'member', ALL_CALLS, Infinity],
    ['continue', 'member', ALL_CALLS, Infinity],
    ['restore', 'command', 'rename,writeFile', Infinity],
  ],
)(
  'recover %s with --wal-dir survives a crash of the %s at each %s',
  async (action, victim, calls, crashesMax) => {
    await start(1, (directory) => [`--wal-dir=${directory}/wal`]);
    const token = await put('later');
    await m1.process.stop();
    for (const name of OWN_FILES) fs.writeFileSync(join(m1.dataDir, name), '');
    const wal = join(cluster.directory, 'wal');
    const logFiles = fs.readdirSync(wal).filter((name) => /^[\da-f]{16}$/.test(name));
    if (victim === 'member') await cli(...recoverArgs(action));
    for (const one of [m1.dataDir, wal]) fs.cpSync(one, `${one}.template`, { recursive: true });
    let at = 0;
    for (let hasCrashed = true; hasCrashed && at < crashesMax;) {
      const env = { ...FAULTS, CRASH_AT: String(++at), CRASH_CALLS: calls };
      if (victim === 'member') hasCrashed = !(await serves(env));
      else {
        hasCrashed = (await startApp('cli', recoverArgs(action), env).ended).code !== 0;
        await cli(...recoverArgs(action));
      }
      await m1.process.stop('SIGKILL');
      expect([at, (await serves()) || m1.process.output]).toEqual([at, true]);
      expect([at, await cli('get', 'k')]).toEqual([
        at,
        `k\n${action === 'restore' ? 'saved' : 'later'}\n`,
      ]);
      expect(await put('new')).toBeGreaterThan(token + 1);
      await m1.process.stop('SIGKILL');
      const names = fs.readdirSync(m1.dataDir);
      expect(names).toEqual(expect.arrayContaining(OWN_FILES));
      const [saved = ''] = names.filter((name) => name.startsWith('member.saved-')).sort();
      const savedLog = action === 'restore' ? join(wal, saved) : join(m1.dataDir, saved, 'raft');
      expect([at, logFiles.map((name) => fs.statSync(join(savedLog, name)).nlink)]).toEqual([
        at,
        logFiles.map(() => 1),
      ]);
      for (const one of [m1.dataDir, wal]) {
        fs.rmSync(one, { recursive: true });
        fs.cpSync(`${one}.template`, one, { recursive: true });
      }
    }
    expect(at).toBeGreaterThan(2);
  },
  900_000,
);

test('revisions rise if a file is restored before and after a correction of the clock', async () => {
  await start(1, withBackup);
  let token = await put('first');
  for (const CLOCK_MS of ['3600000', '0']) {
    await archived(token);
    await m1.process.stop();
    const command = startApp('cli', recoverArgs('restore'), { ...FAULTS, CLOCK_MS });
    await command.ended;
    expect(command.output).toMatch(
      /access that was withdrawn[^]*restart the clients[^]*is prepared/,
    );
    await serves({ ...FAULTS, CLOCK_MS });
    const next = await put('next');
    expect(next).toBeGreaterThan(token + 1);
    token = next;
  }
  await m1.process.stop();
  fs.rmSync(join(m1.dataDir, 'member'), { recursive: true });
  m1.flags = [];
  expect([await serves(), m1.process.output]).toEqual([
    false,
    expect.stringContaining('has had data'),
  ]);
});

test('members restore the same state although the backup grows between their commands', async () => {
  await start(2, withBackup);
  const points = [];
  for (const member of cluster.members) {
    await archived(await put('more'));
    await cli(...recoverArgs('restore', member));
    points.push(
      decodeRecoveryRequest(fs.readFileSync(join(member.dataDir, 'recovery-request')))?.point
        ?.value,
    );
  }
  expect(points).toEqual([expect.any(String), points[0]]);
});

test('a restore requires lost-writes for a fork at a lower term, but not for an ancestor', async () => {
  await start(1, withBackup);
  const at = (name: string): string => join(cluster.directory, name);
  const saveAs = async (name: string): Promise<void> => {
    await m1.process.stop();
    fs.cpSync(m1.dataDir, at(name), { recursive: true });
  };
  const revertTo = (name: string): void => {
    fs.rmSync(m1.dataDir, { recursive: true });
    fs.cpSync(at(name), m1.dataDir, { recursive: true });
  };
  await saveAs('ancestor');
  m1.flags = [];
  await serves();
  await put('only in the fork');
  await saveAs('fork');
  revertTo('ancestor');
  m1.flags = withBackup(cluster.directory);
  // Each start raises the term.
  for (const value of ['first', 'second', 'third']) {
    await serves();
    await archived(await put(value));
    await m1.process.stop();
  }
  const restoreOver = (name: string) => {
    revertTo(name);
    return runApp('cli', ['recover', 'restore', '--dry-run', '--', ...cluster.memberArguments(m1)]);
  };
  expect(await restoreOver('ancestor')).toMatchObject({ code: 0 });
  expect(await restoreOver('fork')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/loses: up to \d+ log entries/),
    stderr: expect.stringContaining('refusing (lost-writes)'),
  });
});

exhaustiveOnly(test)(
  'a member that was removed before a restore rejoins on its old volume',
  async () => {
    await start(2, () => ['--auto-join', '--rejoin-after-removal']);
    const m2 = cluster.members[1] as MemberSlot;
    await until('the removal', () => cli('member', 'remove', 'm2').then(Boolean, () => false));
    await until('m2 is idle', () => m2.process.output.includes('permanently removed'));
    await Promise.all([m1.process.stop(), m2.process.stop()]);
    expect(fs.readFileSync(join(m2.dataDir, 'member/join'), 'utf8')).toContain('"removed"');
    cluster.forget(m2);
    await cli(...recoverArgs('restore'));
    await serves();
    cluster.startMember(m2);
    await healthy(m2);
    expect(await cli('member', 'list')).toContain(', m2, ');
  },
);

test("doctor's restart loses nothing, although a restore is prepared", async () => {
  await start(1, () => []);
  await put('later');
  await m1.process.stop();
  await cli(...recoverArgs('restore'));
  const sources = [`--endpoints=${m1.clientUrl}`, `--data-dir=${m1.dataDir}`];
  const { stdout } = await runApp('cli', ['doctor', ...sources, '-w', 'json']);
  const [{ loses, steps }] = JSON.parse(stdout).recovery.choices;
  expect(loses).toEqual([]);
  const [program, ...words] = (steps[0].commands[0] as string).replace(/ +#.*/, '').split(' ');
  expect(program).toBe('conclavectl');
  await cli(...words.flatMap((one) => (one === 'USUAL-FLAGS' ? cluster.memberArguments(m1) : one)));
  expect(await serves()).toBe(true);
  expect(await cli('get', 'k')).toBe('k\nlater\n');
});
