/** A further member is started with the token of a running cluster. */
import { AUTO_JOIN, PROMOTED, logged } from '../testing/cluster/auto-join.js';
import { address, conclavectl, memberIds } from '../testing/cluster/membership.js';
import {
  DiscoveryEnvironment,
  type JoiningMember,
  http,
} from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { healthy, until } from '../testing/process.js';

const TOKEN = 'production';
const OUTGROWN = 'more voting members than the size of its discovery token';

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
const doctor = async (member: JoiningMember) =>
  (await conclavectl(address(member), ['doctor'])).stdout;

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

test('a fixed size survives a restart of the service, and only --grow-to exceeds it', async () => {
  await (await startService('--fixed-size')).stop('SIGTERM');
  const service = await startService();
  const first = await start('first', v2Flags());
  const extra = await expectWait(first, v2Flags());
  environment.restartMember('conclave', extra, [...v2Flags(), '--grow-to', '2']);
  await logged(extra, PROMOTED);
  expect(await doctor(first)).not.toContain('token-outgrown');
  expect(service.output).not.toContain('not in the catalogue');
});

test('a fixed size in a shared backend applies to v2 and v3 discovery', async () => {
  const backend = await start('backend', []);
  await startService('--fixed-size', '--backend', backend.clientUrl);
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

test('an existing token still admits members, which is reported, until it is created again', async () => {
  await (await startService()).stop('SIGTERM');
  await startService('--fixed-size');
  const first = await start('first', v2Flags());
  expect(await doctor(first)).not.toContain('token-outgrown');
  await start('second', v2Flags());
  await logged(first, OUTGROWN);
  expect(await doctor(first)).toMatch(
    /note token-outgrown: .* 1 voting member more .*first and second/,
  );

  const clusters = `http://127.0.0.1:${port}/v1/clusters`;
  await http('DELETE', `${clusters}/${TOKEN}`);
  await http('POST', clusters, JSON.stringify({ size: 2, fixed: true, token: TOKEN }));
  await logged(
    await environment.startMember('conclave', 'third', v2Flags()),
    'restart it with --grow-to 3',
  );
  await until('the note ends', async () => !(await doctor(first)).includes('token-outgrown'));
});
