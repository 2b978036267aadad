/** `--root-password-file` enables authentication before a member accepts clients. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startWithoutLast } from '../testing/cluster/absent-member.js';
import { TestCluster, memberAddressFlags } from '../testing/cluster/cluster.js';
import { healthy, runApp, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-root-'));
const file = join(directory, 'password');
let cluster: TestCluster | undefined;

afterEach(() => cluster?.stop());
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Returns the output of a read as soon as it succeeds or is refused, which outlasts an election. */
async function read(url: string, ...flags: string[]): Promise<string> {
  let outcome = '';
  const isDecided = async (): Promise<boolean> => {
    const { code, stderr } = await runApp('cli', ['get', 'a', '--endpoints', url, ...flags]);
    outcome = code === 0 ? 'ok' : stderr;
    return /^ok$|user name is empty|authentication failed/.test(outcome);
  };
  await until('the read succeeds or is refused', isDecided);
  return outcome;
}

test('members that start together create root once, and a changed file must match its password', async () => {
  writeFileSync(file, 'first secret\n');
  const flags = ['--root-password-file', file, '--bcrypt-cost=4'];
  cluster = await TestCluster.start({ members: 3, flags });
  for (const { clientUrl } of cluster.members) {
    expect(await read(clientUrl)).toContain('user name is empty');
  }
  const member = cluster.members[0]!;
  expect(await read(member.clientUrl, '--user=root:first secret')).toBe('ok');

  writeFileSync(file, 'second secret');
  const dryRun = [...memberAddressFlags(member), ...flags, '--dry-run'];
  expect(await runApp('node', dryRun)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('has changed'),
  });
  await member.process.stop();
  // A stopped member cannot tell whether it has missed a `user passwd`.
  expect(await runApp('node', dryRun)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('will refuse to start unless'),
  });
  cluster.startMember(member);
  await until('the member exits', () => member.process.exit !== null);
  expect(member.process.exit).toMatchObject({ code: 1 });
  expect(member.process.output).toContain('conclavectl user passwd root');

  // The member misses this change, and must catch up before it compares.
  const other = cluster.members[1]!.clientUrl;
  expect(await read(other, '--user=root:first secret')).toBe('ok');
  const passwd = ['user', 'passwd', 'root', '--interactive=false', '--user=root:first secret'];
  await runApp('cli', [...passwd, '--endpoints', other], { input: 'second secret\n' });
  cluster.startMember(member);
  await healthy(member, 60_000);
  expect(await read(member.clientUrl, '--user=root:first secret')).toContain(
    'authentication failed',
  );

  writeFileSync(file, 'third secret');
  const again = [...passwd.slice(0, -1), '--user=root:second secret'];
  await runApp('cli', [...again, '--endpoints', member.clientUrl], { input: 'third secret\n' });
  expect(await runApp('node', dryRun)).toMatchObject({ code: 0 });
});

test('a gateway enforces authentication in a new cluster whose last member is absent', async () => {
  writeFileSync(file, 'secret');
  const flags = ['--root-password-file', file, '--bcrypt-cost=4'];
  const own = (cluster = await TestCluster.start({ members: 0, flags }));
  for (const name of ['a', 'b', 'c']) await own.newMember(name);
  const gateway = await own.newGateway('gateway');
  // The first outcome that is not a timeout.
  const [first] = await Promise.all([read(gateway.clientUrl), startWithoutLast(own)]);
  expect(first).toContain('user name is empty');
  expect(await read(gateway.clientUrl, '--user=root:secret')).toBe('ok');

  await runApp('cli', ['auth', 'disable', '--endpoints', gateway.clientUrl, '--user=root:secret']);
  await gateway.process.stop();
  own.startGateway(gateway);
  expect(await read(gateway.clientUrl)).toBe('ok');
});

test.each([
  ['missing', null, 'cannot read --root-password-file: ENOENT'],
  ['empty', '\n', 'empty is empty'],
])('a member does not start if the file is %s', async (name, content, message) => {
  if (content !== null) writeFileSync(join(directory, name), content);
  const flags = ['--root-password-file', join(directory, name), '--data-dir', join(directory, 'd')];
  const { code, stderr } = await runApp('node', flags, { timeoutMs: 60_000 });
  expect(stderr).toContain(message);
  expect(code).toBe(1);
});
