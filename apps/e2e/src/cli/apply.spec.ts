/** `conclavectl apply` through a gateway. Each test starts from the previous one's result. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { type CommandResult, runApp, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-apply-'));
let cluster: TestCluster;
let login: string[] = [];

const FILE = `
authentication: true
roles:
  app:
    permissions:
      - { prefix: app/, access: readwrite }
users:
  root: { passwordFile: root.password }
  app: { roles: [app], passwordFile: app.password }
quotas:
  app/: { bytes: 1MiB }
keys:
  app/port: 8080
`;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1, flags: ['--bcrypt-cost=4'] });
  for (const name of ['root', 'app'])
    writeFileSync(join(directory, `${name}.password`), `${name}-1\n`);
});
afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true });
});

function ctl(line: string, user = login): Promise<CommandResult> {
  const connection = [`--endpoints=${cluster.gateways[0]?.clientUrl}`, '--command-timeout=30s'];
  return runApp('cli', [...line.split(' '), ...connection, ...user]);
}

function apply(text: string, flags = ''): Promise<CommandResult> {
  writeFileSync(join(directory, 'access.yml'), text);
  return ctl(`apply ${directory}/access.yml ${flags}`.trim());
}

/** The state, and the numbers that any write would raise. */
async function snapshot(): Promise<string[]> {
  const status = JSON.parse((await ctl('auth status -w json')).stdout);
  return [(await ctl('export -w yaml')).stdout, status.authRevision, status.header.revision];
}

test('nothing changes in a dry run, or if root could not log in afterwards', async () => {
  await ctl('user add root --no-password');
  const before = await snapshot();
  expect((await apply(FILE, '--dry-run')).stdout).toContain(
    '+ role app: readwrite on prefix app/\n',
  );
  const locked = await apply(FILE.replace(/ {2}root: .*/, '').replace('[app]', '[ap]'));
  expect(locked).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/role "ap" is not declared.*\n.*root could not log in/),
  });
  expect(await snapshot()).toEqual(before);
});

test('one run secures the store, and a second changes nothing', async () => {
  expect((await apply(FILE)).stdout).toMatch(
    /\+ authentication\n\+ key .*\n\+ quota .*\n\d+ changes made\n$/,
  );
  expect((await ctl('get app/port')).stderr).toContain('user name is empty');
  expect((await ctl('get app/port', ['--user=app:app-1'])).stdout).toBe('app/port\n8080\n');
  expect((await ctl('get other', ['--user=app:app-1'])).stderr).toContain('permission denied');
  login = ['--user=root:root-1'];
  const before = await snapshot();
  expect((await apply(FILE, '--prune')).stdout).toBe('nothing to change\n');
  expect((await apply(String(before[0]), '--prune')).stdout).toBe('nothing to change\n');
  expect(await snapshot()).toEqual(before);
});

test('a changed key is kept, and other items are deleted only with --prune', async () => {
  for (const line of [
    'put app/port 9090',
    'user add old:x',
    'role grant-permission app read shared',
    'quota set app/ --keys 7',
  ])
    expect((await ctl(line)).code).toBe(0);
  expect(await apply(FILE)).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('omits: old'),
  });
  expect((await apply(FILE, '--prune=false')).stdout).toMatch(
    /^- role app: read on key shared\n1 change made\nkept 1 key .*\nkept 2 items/,
  );
  const withoutRoot = FILE.replace(/ {2}root: .*/, '');
  expect((await apply(withoutRoot, '--prune')).stdout.split('\n').slice(0, 3)).toEqual([
    '- user old',
    '- quota app/: keys',
    '2 changes made',
  ]);
  expect((await ctl('user list')).stdout).toBe('app\nroot\n');
  expect((await ctl('get app/port')).stdout).toContain('9090');
  expect((await apply(FILE, '--prune')).stdout).toMatch(/^nothing to change/);
});

test("new passwords are set, and the caller's own comes last", async () => {
  for (const name of ['root', 'app'])
    writeFileSync(join(directory, `${name}.password`), `${name}-2`);
  expect((await apply(FILE)).stdout).toMatch(
    /^~ user app: password\n~ user root: password\n2 changes made/,
  );
  login = ['--user=root:root-2'];
  expect((await ctl('get app/port', ['--user=app:app-2'])).code).toBe(0);
  expect((await apply('authentication: false')).stderr).toContain(
    'only `conclavectl auth disable`',
  );
});

test('user passwd fails after apply has removed a password, and both remedies work', async () => {
  const url = String(cluster.gateways[0]?.clientUrl);
  const passwd = ['user', 'passwd', 'app', '--interactive=false', ...login];
  const setPassword = (input: string) =>
    runApp('cli', [...passwd, `--endpoints=${url}`], { input });
  const reads = async (password: string): Promise<boolean> =>
    (await ctl('get app/port', [`--user=app:${password}`])).code === 0;
  const remove = () => apply(FILE.replace('passwordFile: app.password', 'keepPassword: false'));

  expect((await remove()).code).toBe(0);
  expect(await reads('app-2')).toBe(false);
  await apply(FILE);
  expect(await reads('app-2')).toBe(true);

  await remove();
  const stderr = expect.stringContaining('delete the user, add it again and grant its roles');
  for (const result of [await setPassword('x\n'), await etcdctl(url, passwd, 'x\n')])
    expect(result).toMatchObject({ code: 1, stdout: '', stderr });
  for (const line of ['delete app', 'add app:x', 'grant-role app app']) await ctl(`user ${line}`);
  expect((await setPassword('y\n')).stdout).toBe('Password updated\n');
  expect(await reads('y')).toBe(true);
  // As with etcdctl, an empty password locks the user out until it gets another one.
  const warning = expect.stringContaining('the password is empty');
  expect(await setPassword('\n')).toMatchObject({ code: 0, stderr: warning });
  expect(await reads('y')).toBe(false);
});

test('doctor reports when the last gateway has gone', async () => {
  const doctor = async (): Promise<string> =>
    (await runApp('cli', ['doctor', `--endpoints=${cluster.members[0]?.clientUrl}`, ...login]))
      .stdout;
  expect(await doctor()).not.toContain('gateways-gone');
  await cluster.gateways[0]?.process.stop('SIGTERM');
  await until('the finding', async () => (await doctor()).includes('warning gateways-gone'));
});
