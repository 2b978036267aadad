/** Installs from the packed tarball and from a git URL as an unprivileged user. */
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { UnprivilegedUser } from '../testing/release/unprivileged-user.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { healthy, run, tool } from '../testing/process.js';

// Allows for downloading and unpacking packages.
jest.setTimeout(600_000);

/** Each of these tests installs all dependencies again. */
const slowTest = exhaustiveOnly(test);

const user = new UnprivilegedUser();
let tarball = '';
/** The read-only prefix of the global installation. */
let prefix = '';

const PROGRAM = `
import { Client } from '@conclave/client';
const client = new Client(process.argv[2]);
const greeting = (await client.kv.get('greeting')).text();
await client.kv.put('answer', greeting + ' yourself');
console.log(greeting);
client.close();
`;

beforeAll(async () => {
  tarball = await pack(REPO_ROOT);
  prefix = user.folder('global');
  const flags = ['--global', '--ignore-scripts', '--prefix', prefix];
  await user.run(user.home, 'npm', 'install', ...flags, `./${tarball}`);
  user.makeReadOnly(prefix);
});
afterAll(() => user.remove());

async function done(command: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, args, { timeoutMs: 200_000 });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${stderr}`);
  return stdout;
}

/** Packs a package into the user's home directory. */
async function pack(folder: string): Promise<string> {
  const said = await done('npm', 'pack', folder, '--silent', '--pack-destination', user.home);
  return said.trim().split('\n').at(-1) ?? '';
}

/** Runs a member with default settings, except for free ports. */
async function withMember(
  folder: string,
  command: string[],
  use: (clientUrl: string) => Promise<void>,
): Promise<void> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const clientUrl = `http://127.0.0.1:${client}`;
  const member = user.start(folder, command, {
    ETCD_LISTEN_CLIENT_URLS: clientUrl,
    ETCD_ADVERTISE_CLIENT_URLS: clientUrl,
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peer}`,
  });
  try {
    await healthy({ name: 'member', clientUrl, process: member }, 120_000);
    await use(clientUrl);
  } finally {
    await user.stop(member);
  }
}

/**
 * Starts a member, writes and reads a key, and checks that the data is in the working directory.
 */
async function expectReadAndWrite(folder: string, node: string[], tool: string[]): Promise<void> {
  await withMember(folder, node, async (clientUrl) => {
    const there = ['--endpoints', clientUrl];
    expect(await user.run(folder, ...tool, ...there, 'put', 'greeting', 'hello')).toBe('OK\n');
    expect(await user.run(folder, ...tool, ...there, 'get', 'greeting')).toBe('greeting\nhello\n');
    expect(existsSync(join(folder, 'default.etcd', 'member'))).toBe(true);
  });
}

test('a global installation of the tarball runs from a read-only prefix', async () => {
  const bin = join(prefix, 'bin');
  expect(readdirSync(bin).sort()).toEqual([
    'conclave',
    'conclave-discovery',
    'conclave-gateway',
    'conclave-node',
    'conclavectl',
  ]);
  await expectReadAndWrite(
    user.folder('a'),
    [join(bin, 'conclave-node')],
    [join(bin, 'conclavectl')],
  );
  for (const other of ['conclave-gateway', 'conclave-discovery']) {
    expect(await user.run(user.home, join(bin, other), '--version')).toContain('Conclave Version');
  }
});

test('the systemd units in the tarball pass verification', async () => {
  const units = join(prefix, 'lib/node_modules/conclave/deploy/systemd');
  const copies = user.folder('units');
  const names = readdirSync(units).filter((name) => name.endsWith('.service'));
  expect(names).toHaveLength(3);
  for (const name of names) {
    const text = readFileSync(join(units, name), 'utf8');
    // The units rely on a system-wide installation, so insert the test's prefix.
    const unit = text.replace('ExecStart=', `ExecStart=${prefix}/bin/`);
    writeFileSync(join(copies, name), unit);
    const said = await run('systemd-analyze', ['verify', '--man=no', join(copies, name)]);
    expect(said).toEqual({ code: 0, stdout: '', stderr: '' });
  }
});

slowTest(
  'in a project installed without scripts, the SDK reads what conclavectl wrote',
  async () => {
    const client = join(user.home, 'client');
    await done(process.execPath, ...tool('build/client-package.ts'), '--out', client);
    const packages = [tarball, await pack(client)].map((name) => join('..', name));
    const folder = user.folder('project');
    await user.run(folder, 'npm', 'install', '--ignore-scripts', ...packages);
    writeFileSync(join(folder, 'program.mjs'), PROGRAM);
    await withMember(folder, ['npx', 'conclave-node'], async (clientUrl) => {
      const tool = ['npx', 'conclavectl', '--endpoints', clientUrl];
      expect(await user.run(folder, ...tool, 'put', 'greeting', 'hello')).toBe('OK\n');
      expect(await user.run(folder, 'node', 'program.mjs', clientUrl)).toBe('hello\n');
      expect(await user.run(folder, ...tool, 'get', 'answer')).toBe('answer\nhello yourself\n');
    });
  },
);

slowTest('npx runs a member and conclavectl from the tarball', async () => {
  const npx = ['npx', '--yes'];
  const file = join('..', tarball);
  await expectReadAndWrite(
    user.folder('b'),
    [...npx, file],
    [...npx, '--package', file, 'conclavectl'],
  );
});

slowTest('an installation from a git URL builds the bundles', async () => {
  const repository = join(user.home, 'conclave.git');
  await done('git', 'clone', '--bare', '--depth', '1', `file://${REPO_ROOT}`, repository);
  user.own(repository);
  const folder = user.folder('c');
  await user.run(folder, 'npm', 'install', `git+file://${repository}`);
  const bin = join(folder, 'node_modules', '.bin');
  user.makeReadOnly(join(folder, 'node_modules'));
  await expectReadAndWrite(folder, [join(bin, 'conclave-node')], [join(bin, 'conclavectl')]);
});
