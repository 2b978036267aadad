/** Surplus arguments, control characters on a terminal, TTLs with units, and a lost quorum. */
import { TestCluster } from '../testing/cluster/cluster.js';
import { type CommandResult, bundle, run, runApp, until } from '../testing/process.js';
import { runOnTerminal } from '../testing/terminal.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 2, gateways: 1 });
});
afterAll(() => cluster?.stop());

const environment = (): Record<string, string> => ({
  ETCDCTL_ENDPOINTS: cluster.members[0]?.clientUrl ?? '',
});

function ctl(line: string, input = ''): Promise<CommandResult> {
  return runApp('cli', line.split(' '), { env: environment(), input });
}

test.each([
  ['ver("t/a") = "1" && ver("t/b") = "9"\n\ndel t/a', 'Write one comparison per line'],
  ['ver("t/a") = "1" # exists\n\ndel t/a', 'Write one comparison per line'],
  ['\nput t/a 2 # second', 'unexpected arguments "#" "second"'],
  ['\nput t/a "unfinished', 'unmatched quote'],
  ['\ndel t/a t/z', '--range'],
  ['\ndel --prefix ""', '--all-keys'],
  ['\ndel --from-key ""', '--all-keys'],
])('the transaction %j is a usage error, and changes nothing', async (input, advice) => {
  await ctl('put t/a 1');
  const { code, stderr } = await ctl('txn', `${input}\n\n\n`);
  expect({ code, stderr }).toEqual({ code: 128, stderr: expect.stringContaining(advice) });
  expect((await ctl('get t/a')).stdout).toBe('t/a\n1\n');
});

test.each([
  ['del --range t/a t/z', ''],
  ['del --all-keys', ''],
  ['txn', '\ndel --range t/a t/z\n\n\n'],
  ['txn', '\ndel --all-keys\n\n\n'],
  ['etcdctl del t/a t/z', ''],
  ['etcdctl del --prefix ', ''],
  ['etcdctl txn', 'ver("t/m") > "0" # exists\n\ndel t/a t/z\n\n\n'],
  ['etcdctl txn', '\ndel --from-key ""\n\n\n'],
])('%s %j deletes the range, including a key with a lease', async (line, input) => {
  const [, lease] = (await ctl('lease grant 10m')).stdout.split(' ');
  await ctl(`put t/m 1 --lease ${lease}`);
  expect((await ctl(line, input)).code).toBe(0);
  expect((await ctl('get t/ --prefix')).stdout).toBe('');
});

test('compatibility mode does not ignore a second condition either', async () => {
  const { code, stdout } = await ctl(
    'etcdctl txn',
    'ver("c") = "0" && ver("d") = "9"\n\nput c 1\n\n\n',
  );
  expect({ code, stdout }).toEqual({ code: 128, stdout: '' });
});

test('put rejects an unquoted value, and in compatibility mode truncates it with a hint', async () => {
  const cases = [
    ['put motd hello world', ''],
    ['txn', '\nput motd hello world\n\n\n'],
  ];
  for (const [line = '', input] of cases) {
    const own = await ctl(line, input);
    expect(own).toMatchObject({ code: 128, stdout: '' });
    expect(own.stderr).toContain('Error: unexpected argument "world"');
    expect((await ctl('get motd')).stdout).toBe('');
    const compatible = await ctl(`etcdctl ${line}`, input);
    expect(compatible.code).toBe(0);
    expect(compatible.stderr).toContain('Hint: ignored the argument "world", as etcdctl does.');
    expect((await ctl('del motd --prev-kv')).stdout).toBe('1\nmotd\nhello\n');
  }
});

test('keys, values and names are escaped on a terminal, and unchanged in a pipe', async () => {
  const name = 'x\x1b]0;title\x07\u009b2J';
  const [, lease] = (await ctl('lease grant 10m')).stdout.split(' ');
  for (const line of [`put ${name} ${name} --lease ${lease}`, `role add ${name}`]) await ctl(line);
  const lines = [
    `get ${name}`,
    `etcdctl get ${name} -w protobuf`,
    `lease timetolive ${lease} --keys`,
    'role list',
    `lease ${name}`,
  ];
  for (const line of lines) {
    const command = [process.execPath, bundle('cli'), ...line.split(' ')];
    const shown = (await runOnTerminal(command, [], { ...environment(), NO_COLOR: '1' })).stdout;
    expect(shown).toMatch(/x\\x1b\]0;title\\x07(\\xc2)?\\x9b2J/);
    expect(shown.replaceAll('\r\n', '')).not.toMatch(/\p{Cc}/u);
    const piped = await run(process.execPath, command.slice(1), { env: environment() });
    expect(piped.stdout + piped.stderr).toContain(name);
  }
  expect((await ctl('__complete role get --command-timeout 30s ')).stdout).toBe(':4\n');
});

test('a TTL can have a unit', async () => {
  expect((await ctl('lease grant 60s')).stdout).toContain('granted with TTL(60s)');
  expect((await ctl('lease grant 1.5s')).stderr).toContain('Hint: TTL must be whole seconds');
  const show = `"${process.execPath}" "${bundle('cli')}" lease timetolive "\${ETCD_LOCK_KEY#l/}"`;
  const args = ['lock', 'l', '--ttl', '2m', '--', 'sh', '-c', show];
  const locked = await runApp('cli', args, { env: environment() });
  expect(locked.stdout).toContain('granted with TTL(120s)');
});

test('a timeout without a quorum says so', async () => {
  await cluster.members[1]?.process.stop();
  await until('the member has no leader', async () => {
    return !(await ctl('endpoint status -w json')).stdout.includes('"leader"');
  });
  const gateway = `--endpoints ${cluster.gateways[0]?.clientUrl}`;
  const lines = ['put a b', 'get a', 'history a', 'get a --user u:p', `put a b ${gateway}`];
  for (const result of await Promise.all(
    lines.map((line) => ctl(`${line} --command-timeout 2s`)),
  )) {
    expect(result.stderr).toContain(
      'Hint: the endpoint has no leader, so the cluster has lost quorum',
    );
  }
  const { stdout } = await ctl('doctor --command-timeout 1s');
  expect(stdout).toContain('It cannot be replaced until the cluster has a quorum');
});
