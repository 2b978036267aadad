/** A first start that cannot finish names the missing machine, and its logged advice completes it. */
import { sampledEach } from '@conclave/testkit/exhaustive';
import { logged } from '../testing/cluster/auto-join.js';
import { etcdctl } from '../testing/cluster/cluster.js';
import { DiscoveryEnvironment, type JoiningMember } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, healthy, httpGet, until } from '../testing/process.js';

const WAIT_MS = 60_000;

let environment: DiscoveryEnvironment;

beforeEach(() => {
  environment = new DiscoveryEnvironment();
});

afterEach(() => environment.stop());

/** Returns the discovery flags of a new token for three members. */
async function createToken(protocol: string): Promise<string[]> {
  if (protocol === 'v2') {
    const [port = 0] = await freePorts(1);
    await environment.startDiscovery(port);
    return ['--discovery', (await httpGet(`http://127.0.0.1:${port}/new?size=3`)).body];
  }
  const registry = await environment.startMember('conclave', 'registry', []);
  await healthy(registry);
  await etcdctl(registry.clientUrl, ['put', '/_etcd/registry/mine/_config/size', '3']);
  return ['--discovery-token', 'mine', '--discovery-endpoints', registry.clientUrl];
}

/** Starts a member, and waits until it logs that `count` members have registered. */
async function register(name: string, flags: string[], count: number): Promise<JoiningMember> {
  const member = await environment.startMember('conclave', name, flags);
  await logged(member, `${count} of 3 members have registered`);
  return member;
}

/** Registers the machine "a", which then dies. */
async function registerAndDie(flags: string[]): Promise<JoiningMember> {
  const dead = await register('dead', [...flags, '--name', 'a'], 1);
  await dead.process.stop('SIGKILL');
  return dead;
}

/** Waits for advice that names the dead machine, and returns the first quoted text after its address. */
async function adviceAbout(
  member: JoiningMember,
  dead: Pick<JoiningMember, 'peerUrl'>,
): Promise<string> {
  const pattern = new RegExp(`"advice":"[^\n]*?${dead.peerUrl}[^\`\n]*\`([^\`]+)\``);
  await until('advice is logged', () => pattern.test(member.process.output), WAIT_MS);
  return pattern.exec(member.process.output)?.[1] ?? '';
}

function startCommand(command: string, env: Record<string, string> = {}): TestProcess {
  const alias = `conclavectl() { exec '${process.execPath}' '${bundle('cli')}' "$@"; }`;
  const started = new TestProcess('sh', ['-c', `${alias}; ${command}`], { no_proxy: '*', ...env });
  environment.keep(started);
  return started;
}

async function runCommand(command: string): Promise<void> {
  expect(await startCommand(command).ended).toMatchObject({ code: 0 });
}

sampledEach<[string, string]>(
  test,
  [
    ['v2', 'bca'],
    ['v3', 'abc'],
  ],
  [
    ['v2', 'abc'],
    ['v3', 'bca'],
  ],
)('%s discovery with --auto-join, in the order %s', async (protocol, order) => {
  const flags = [...(await createToken(protocol)), '--auto-join'];
  const dead = await registerAndDie(flags);
  const members: JoiningMember[] = [];
  for (const name of order) {
    const member = await environment.startMember('conclave', name, flags);
    await logged(member, '"advice"');
    members.push(member);
  }
  const commands = await Promise.all(members.map((member) => adviceAbout(member, dead)));
  expect(new Set(commands).size).toBe(1);
  await runCommand(commands[0] ?? '');
  await healthy(members);
  const listed = await etcdctl(members[0]?.clientUrl ?? '', ['member', 'list']);
  expect(listed.stdout).not.toContain(dead.peerUrl);
});

sampledEach<[string]>(
  test,
  [['v2']],
  [['v3']],
)('%s discovery without --auto-join, with a duplicate name', async (protocol) => {
  const flags = await createToken(protocol);
  const dead = await registerAndDie(flags);
  const a = await environment.startMember('conclave', 'a', flags);
  const command = await adviceAbout(a, dead);
  // As in etcd, the members exit once the token is full.
  const b = await environment.startMember('conclave', 'b', flags);
  for (const { process: exited } of [a, b]) expect(await exited.ended).toMatchObject({ code: 1 });
  expect(await adviceAbout(b, dead)).toBe(command);
  await runCommand(command);
  for (const member of [a, b]) {
    environment.restartMember('conclave', member, flags);
    await logged(member, '2 of 3 members have registered');
  }
  await healthy([await environment.startMember('conclave', 'c', flags), a, b]);
});

test('discovery without --auto-join, with a registered machine that has died', async () => {
  const flags = await createToken('v2');
  const dead = await registerAndDie(flags);
  const members = [
    await register('b', flags, 2),
    await environment.startMember('conclave', 'c', flags),
  ];
  const [b] = members as [JoiningMember];
  const pattern = new RegExp(
    `${dead.peerUrl}\\. If the cluster[^\`]* and that [^\`]*\`([^\`]+)\`, and restart`,
  );
  await until('advice is logged', () => pattern.test(b.process.output), WAIT_MS);
  const command = pattern.exec(b.process.output)?.[1] ?? '';
  for (const member of members) await member.process.stop();
  await runCommand(command);
  for (const member of members) environment.restartMember('conclave', member, flags);
  await healthy([...members, await environment.startMember('conclave', 'd', flags)]);
});

test('--initial-cluster', async () => {
  const [dead, ...members] = await Promise.all([
    environment.reserve('a'),
    environment.reserve('b'),
    environment.reserve('c'),
  ]);
  const cluster = [dead, ...members].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const member of members) {
    environment.restartMember('conclave', member, ['--initial-cluster', cluster]);
  }
  // Until the other member listens, it is reported too.
  const pattern = new RegExp(
    `${dead.peerUrl}\\. If the cluster has run[^\`]* never run, and that [^\`]*\`([^\`]+)`,
  );
  const [b] = members;
  await until('advice is logged', () => pattern.test(b.process.output), WAIT_MS);
  const flags = pattern.exec(b.process.output)?.[1]?.split(' ') ?? [];
  for (const member of members) {
    await member.process.stop();
    environment.restartMember('conclave', member, flags);
  }
  await healthy(members);
});

test('a member that restarts while the token fills still forms the cluster', async () => {
  const flags = await createToken('v2');
  const a = await register('a', flags, 1);
  const b = await register('b', flags, 2);
  await a.process.stop('SIGKILL');
  const c = await environment.startMember('conclave', 'c', flags);
  await logged(c, 'discovered the cluster');
  environment.restartMember('conclave', a, flags);
  await healthy([a, b, c]);
  expect((await etcdctl(a.clientUrl, ['member', 'list'])).stdout.match(/started/g)).toHaveLength(3);
});
