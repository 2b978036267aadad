/** Runs Patroni on Conclave, with one server connected to the members and one to a gateway. */
import { setTimeout as pause } from 'node:timers/promises';
import { TestCluster } from '../testing/cluster/cluster.js';
import { PatroniServer, TTL_SECONDS } from '../testing/patroni.js';
import { until } from '../testing/process.js';

const ADD = 'INSERT INTO said VALUES';
const COUNT = 'SELECT count(*) FROM said';
const START_MS = 60_000;
/** The interval of Patroni's own loop. */
const WRITE_INTERVAL_MS = 1_000;
/** `E2E_BIN` selects the commands of an installation instead of the bundles. */
const BIN = process.env['E2E_BIN'];
const INSTALLED =
  BIN === undefined
    ? {}
    : { command: [`${BIN}/conclave-node`], gatewayCommand: [`${BIN}/conclave-gateway`] };

let cluster: TestCluster;
const servers: PatroniServer[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, failover: true, gateways: 1, ...INSTALLED });
  const hostOf = ({ clientUrl }: { clientUrl: string }): string => clientUrl.replace('http://', '');
  const first = await PatroniServer.start('first', { hosts: cluster.members.map(hostOf) });
  servers.push(first);
  await until('the first one leads', () => first.leads(), START_MS);
  const behind = { hosts: cluster.gateways.map(hostOf), use_proxies: true };
  const second = await PatroniServer.start('second', behind);
  servers.push(second);
  await until('the second one follows', () => second.isReplica(), START_MS);
});

afterAll(async () => {
  for (const server of servers) await server.stop();
  await cluster?.stop();
});

test('the primary keeps its role when the Conclave leader is killed', async () => {
  const [first] = servers as [PatroniServer];
  expect(await first.sql('CREATE TABLE said (what text)')).toMatchObject({ code: 0 });
  const dead = await cluster.leader();
  await dead?.process.stop('SIGKILL');
  const since = Date.now();
  let written = 0;
  // Wait longer than the leader lock would last without renewal.
  while (Date.now() < since + (TTL_SECONDS + 2) * 1_000) {
    expect(await first.leads()).toBe(true);
    expect(await first.sql(`${ADD} ('${written}')`)).toMatchObject({ code: 0 });
    written++;
    await pause(WRITE_INTERVAL_MS);
  }
  expect((await first.sql(COUNT)).stdout.trim()).toBe(String(written));
  if (dead !== null) cluster.startMember(dead);
});

test('the replica takes over with all data when the primary dies', async () => {
  const [first, second] = servers as [PatroniServer, PatroniServer];
  const before = (await first.sql(COUNT)).stdout;
  await until('all is replicated', async () => (await second.sql(COUNT)).stdout === before);
  expect((await second.sql(`${ADD} ('too early')`)).stderr).toContain('read-only transaction');
  await first.die();
  await until('the second one leads', () => second.leads(), 2 * TTL_SECONDS * 1_000);
  expect((await second.sql(COUNT)).stdout).toBe(before);
  expect(await second.sql(`${ADD} ('last')`)).toMatchObject({ code: 0 });
});
