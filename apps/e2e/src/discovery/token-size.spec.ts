/** A further member is started with the token of a running cluster. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { AUTO_JOIN, PROMOTED, logged } from '../testing/cluster/auto-join.js';
import { memberIds } from '../testing/cluster/membership.js';
import { DiscoveryEnvironment, type JoiningMember } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { healthy } from '../testing/process.js';

const TOKEN = 'production';

let environment: DiscoveryEnvironment;
let port: number;
beforeEach(async () => {
  environment = new DiscoveryEnvironment();
  [port] = (await freePorts(1)) as [number];
});
afterEach(() => environment.stop());

const v2Flags = (): string[] => [...AUTO_JOIN, '--discovery', `http://127.0.0.1:${port}/${TOKEN}`];
const startService = (...flags: string[]) =>
  environment.startDiscovery(port, ['--initial-tokens', `${TOKEN}=1`, ...flags]);

async function start(name: string, flags: string[]): Promise<JoiningMember> {
  const member = await environment.startMember('conclave', name, flags);
  await healthy(member, 60_000);
  return member;
}

async function expectWait(first: JoiningMember, flags: string[]): Promise<JoiningMember> {
  const extra = await environment.startMember('conclave', 'extra', flags);
  await logged(extra, 'restart it with --grow-to 2');
  expect([...(await memberIds(first.clientUrl)).keys()]).toEqual([first.name]);
  await extra.process.stop('SIGKILL');
  return extra;
}

test('a full token admits a further member only with --grow-to', async () => {
  await startService();
  const first = await start('first', v2Flags());
  const extra = await expectWait(first, v2Flags());
  environment.restartMember('conclave', extra, [...v2Flags(), '--grow-to', '2']);
  await logged(extra, PROMOTED);
});

test('the size in a shared backend applies to v2 and v3 discovery', async () => {
  const backend = await start('backend', []);
  await startService('--backend', backend.clientUrl);
  const first = await start('first', v2Flags());
  await expectWait(first, v2Flags());
  await expectWait(first, [
    ...AUTO_JOIN,
    '--discovery-token',
    TOKEN,
    '--discovery-endpoints',
    backend.clientUrl,
  ]);
});

test('a cluster above the size of its token admits no new name, but replaces a member by its name', async () => {
  await startService();
  const first = await start('first', v2Flags());
  const grown = [...v2Flags(), '--grow-to', '3'];
  await logged(await start('second', grown), PROMOTED);
  const lost = await start('third', grown);
  await logged(lost, PROMOTED);
  const extra = await environment.startMember('conclave', 'extra', v2Flags());
  await logged(extra, 'already has 3 members');
  const before = await memberIds(first.clientUrl);

  await lost.process.stop('SIGKILL');
  rmSync(join(environment.directory, lost.name), { recursive: true });
  await logged(await environment.startMember('conclave', 'third', v2Flags()), PROMOTED);
  const after = await memberIds(first.clientUrl);
  expect([...after.keys()].sort()).toEqual(['first', 'second', 'third']);
  expect(after.get('third')).not.toBe(before.get('third'));
});
