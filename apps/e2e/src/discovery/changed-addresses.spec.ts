/** All members restart on their data, each at the addresses of the next one. */
import { join } from 'node:path';
import { AUTO_JOIN, PROMOTED, logged } from '../testing/cluster/auto-join.js';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { address, conclavectl, memberIds } from '../testing/cluster/membership.js';
import { DiscoveryEnvironment, type JoiningMember } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { healthy, httpGet, runApp } from '../testing/process.js';

const WARNING = 'no longer has its peer address';

let environment: DiscoveryEnvironment;
let flags: string[];
let original: JoiningMember[];
let moved: JoiningMember[];

async function stop(members: readonly JoiningMember[]): Promise<void> {
  await Promise.all(members.map(({ process }) => process.stop('SIGKILL')));
}

function start(members: readonly JoiningMember[]): void {
  for (const member of members) environment.restartMember('conclave', member, flags);
}

async function run(member: JoiningMember, ...args: string[]): Promise<string> {
  const result = await runApp('cli', args, { env: { CONCLAVECTL_ENDPOINTS: member.clientUrl } });
  if (result.code !== 0) throw new Error(`${args.join(' ')}: ${result.stderr}`);
  return result.stdout;
}

async function doctor(): Promise<string> {
  const peerUrls = moved.map(({ peerUrl }) => peerUrl).join();
  return (await conclavectl(address(moved[0]!), ['doctor', '--peer-urls', peerUrls])).stdout;
}

beforeEach(async () => {
  environment = new DiscoveryEnvironment();
  const [port] = (await freePorts(1)) as [number];
  await environment.startDiscovery(port);
  const { body: url } = await httpGet(`http://127.0.0.1:${port}/new?size=3`);
  flags = [...AUTO_JOIN, '--discovery', url];
  original = await Promise.all(['m1', 'm2', 'm3'].map((name) => environment.reserve(name)));
  start(original);
  await healthy(original, 60_000);
  await run(original[0]!, 'put', 'key', 'kept');
  await stop(original);
  moved = original.map(({ name }, i) => ({ ...original[(i + 1) % 3]!, name }));
  start(moved);
  for (const member of moved) await logged(member, WARNING);
});
afterEach(() => environment.stop());

test('doctor names the registered addresses, at which the members serve again', async () => {
  const report = await doctor();
  for (const { name, peerUrl } of original) {
    expect(report).toContain(
      `address-changed: ${name} has no leader, and ${WARNING}: it is registered at ${peerUrl}`,
    );
  }
  expect(report).not.toContain('network');
  await stop(moved);
  start(original);
  await healthy(original, 60_000);
  expect(await run(original[0]!, 'get', 'key')).toContain('kept');
  expect(await doctor()).not.toContain('address-changed');
  for (const { process } of original) expect(process.output).not.toContain(WARNING);
});

test('the cluster continues from one member at the new addresses', async () => {
  const report = await doctor();
  const newest = moved.find(({ name }) => new RegExp(`${name}: term .*newest`).test(report))!;
  const recover = (member: JoiningMember, action: string): Promise<string> => {
    const dataDir = join(environment.directory, member.name);
    return run(
      member,
      'recover',
      action,
      '--',
      ...memberAddressFlags({ ...member, dataDir }),
      ...flags,
    );
  };
  await stop(moved);
  await recover(newest, 'continue');
  start([newest]);
  await healthy(newest, 60_000);
  await run(newest, 'member', 'update', newest.name, '--peer-urls', newest.peerUrl);
  for (const member of moved.filter((one) => one !== newest)) {
    await recover(member, 'rejoin');
    start([member]);
    await logged(member, PROMOTED);
    expect(await run(member, 'get', 'key')).toContain('kept');
  }
  expect((await memberIds(newest.clientUrl)).size).toBe(3);
  expect(await doctor()).not.toMatch(/address-changed|peer-url-mismatch|token-conflict/);
});
