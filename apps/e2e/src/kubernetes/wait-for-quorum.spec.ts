/** Tests deploy/wait-for-quorum.js, which delays the stop of a member in the chart and with Compose. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type Server, createServer } from 'node:http';
import { join } from 'node:path';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, run, until } from '../testing/process.js';

jest.setTimeout(120_000);

const SCRIPT = readFileSync(join(REPO_ROOT, 'deploy/wait-for-quorum.js'), 'utf8');
/** Other systems have only one loopback address. */
const onLinux = process.platform === 'linux' ? test : test.skip;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

/** Starts the script, and resolves when it has printed its first line. */
async function start(args: readonly string[], env = {}): Promise<TestProcess> {
  const script = new TestProcess(process.execPath, ['-e', SCRIPT, ...args], env);
  cleanups.push(() => script.stop('SIGKILL'));
  await until('the script reports', () => script.output.includes('\n'), 60_000);
  return script;
}

test('a member waits until a stopped member is back, which itself may stop', async () => {
  const cluster = await TestCluster.start({ members: 3 });
  cleanups.push(() => cluster.stop());
  const [down, , needed] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await down.process.stop();
  const [renamed, stopped, waiting] = await Promise.all([
    start(['renamed', needed.peerUrl]),
    start([down.name, down.peerUrl]),
    start([], { CONCLAVE_NAME: needed.name, CONCLAVE_INITIAL_ADVERTISE_PEER_URLS: needed.peerUrl }),
  ]);
  expect(await stopped.ended).toMatchObject({ code: 0 });
  expect(waiting.output).toBe(`${needed.name} is needed for quorum: waiting for ${down.name}\n`);
  expect(renamed.output).toBe(`renamed is needed for quorum: waiting for ${down.name}\n`);
  cluster.startMember(down);
  expect(await waiting.ended).toMatchObject({ code: 0 });
  expect(waiting.output).toContain('may stop: the other members have a quorum');
});

test('listens on IPv6 too if it is given 0.0.0.0', async () => {
  // Reports the host that would be bound, and exits before binding it.
  const spy = `require('node:net').Server.prototype.listen = (port, host) => {
    console.log(JSON.stringify({ port, host }));
    process.exit();
  };`;
  const args = ['-e', spy + SCRIPT, 'm', 'http://127.0.0.1:1', '0.0.0.0:2382'];
  expect((await run(process.execPath, args)).stdout).toBe('{"port":2382}\n');
});

async function listen(server: Server, host: string, port: number): Promise<void> {
  cleanups.push(() => server.close());
  await once(server.listen(port, host), 'listening');
}

// The script runs for m1. A member that is `behind` responds, but is not ready.
onLinux.each([
  ['behind ready ready', 'is needed for quorum: waiting for m0'],
  ['ready behind ready', 'may stop: the other members have a quorum'],
  ['ready ready learner', 'is needed for quorum: waiting for a learner to be promoted'],
  ['ready learner behind', 'may stop: it does not vote'],
  ['ready ready', 'may stop: a cluster of 2 cannot avoid an outage'],
  ['behind ready ready ready', 'is needed for quorum: waiting for m0'],
  ['behind ready ready ready ready', 'may stop: the other members have a quorum'],
  ['stopping ready ready', 'is needed for quorum: waiting for m0'],
  ['ready ready stopping', 'may stop: the other members have a quorum'],
  ['stopping ready behind', 'may stop: all members are stopping'],
  ['uninstalled ready uninstalled', 'may stop: its Service was deleted'],
])('with members %s, m1 %s', async (line, expected) => {
  const [port, stopPort] = (await freePorts(2)) as [number, number];
  const members = line.split(' ').map((state, i) => {
    const host = `127.0.0.${10 + i}`;
    const clientURLs = [`http://${host}:${port}`];
    return { state, host, name: `m${i}`, isLearner: state === 'learner', clientURLs };
  });
  for (const { state, host } of members) {
    const server = createServer(({ url }, response) => {
      const isReady = state === 'ready' || state === 'stopping';
      response.writeHead(url === '/members' || isReady ? 200 : 503).end(JSON.stringify(members));
    });
    await listen(server, host, port);
    if (state === 'stopping') await listen(createServer(), host, stopPort);
  }
  // The resolver rejects an empty label without a query.
  const service = line.includes('uninstalled') ? 'no..service' : 'localhost';
  const script = await start([
    'm1',
    `http://127.0.0.11:${port}`,
    `127.0.0.11:${stopPort}`,
    service,
  ]);
  expect(script.output).toBe(`m1 ${expected}\n`);
});
