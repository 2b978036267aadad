/** Members with `--auto-join` that find each other through a discovery token or DNS. */
import { join } from 'node:path';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { AUTO_JOIN, PROMOTED, logged, wipe } from '../testing/cluster/auto-join.js';
import { memberIds } from '../testing/cluster/membership.js';
import { DiscoveryEnvironment, type JoiningMember } from '../testing/discovery/environment.js';
import { SrvDns } from '../testing/discovery/srv-dns.js';
import { freePorts } from '../testing/ports.js';
import { healthy, httpGet } from '../testing/process.js';

let environment: DiscoveryEnvironment;
let dns: SrvDns | undefined;

beforeEach(() => void (environment = new DiscoveryEnvironment()));
afterEach(async () => {
  await environment.stop();
  dns?.stop();
  dns = undefined;
});

const testMethods = sampledEach<string>(test, ['token'], ['DNS']);

testMethods('members bootstrap, rejoin and join through a %s', async (method) => {
  const ports = await freePorts(9);
  const url = (): string => `http://127.0.0.1:${ports.shift()}`;
  const all = ['m1', 'm2', 'm3', 'm4'].map(
    (name) => ({ name, clientUrl: url(), peerUrl: url() }) as JoiningMember,
  );
  const [, , victim, added] = all as [unknown, unknown, JoiningMember, JoiningMember];
  const initial = all.slice(0, 3);
  const flags: string[] = [...AUTO_JOIN];
  const env: Record<string, string> = {};
  if (method === 'token') {
    await environment.startDiscovery(ports[0] as number);
    flags.push('--discovery', (await httpGet(`${url()}/new?size=3`)).body.trim());
  } else {
    const rows = initial.map(({ peerUrl }) => {
      return { target: 'localhost', port: Number(new URL(peerUrl).port) };
    });
    dns = await SrvDns.start(new Map([['_etcd-server._tcp.example.test', rows]]));
    env['NODE_OPTIONS'] = dns.nodeOptions(environment.directory);
    flags.push('--discovery-srv', 'example.test');
  }
  for (const member of initial) environment.restartMember('conclave', member, flags, env);
  await healthy(initial, 60_000);

  await wipe({ ...victim, dataDir: join(environment.directory, victim.name) });
  environment.restartMember('conclave', victim, flags, env);
  environment.restartMember('conclave', added, [...flags, '--grow-to=4'], env);
  for (const member of [victim, added]) await logged(member, PROMOTED);
  await healthy(all, 60_000);
  expect([...(await memberIds(victim.clientUrl)).keys()].sort()).toEqual(all.map((m) => m.name));
});
