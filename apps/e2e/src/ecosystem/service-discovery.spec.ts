/** Unmodified Traefik and CoreDNS read their routes and names from Conclave through a gateway. */
import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { type Server, createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, until } from '../testing/process.js';

const SETTLE_MS = 60_000;

let cluster: TestCluster;
const started: TestProcess[] = [];
const services: Server[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, failover: true, gateways: 1 });
});

afterAll(async () => {
  for (const process of started) await process.stop('SIGKILL');
  for (const service of services) service.close();
  await cluster?.stop();
});

async function put(keys: Record<string, string>): Promise<void> {
  for (const [key, value] of Object.entries(keys)) {
    const { code, stderr } = await cluster.etcdctl(['put', key, value, '--command-timeout=15s']);
    if (code !== 0) throw new Error(`put ${key}: ${stderr}`);
  }
}

/** Kills the leader while `work` runs. */
async function withoutLeader(work: () => Promise<void>): Promise<void> {
  const dead = await cluster.leader();
  await dead?.process.stop('SIGKILL');
  await work();
  if (dead !== null) cluster.startMember(dead);
  await cluster.ready();
}

/** Starts a service that responds with its name, and returns its URL. */
async function serve(name: string): Promise<string> {
  const service = createServer((_, response) => response.end(name));
  services.push(service);
  await new Promise<void>((resolve) => service.listen(0, '127.0.0.1', resolve));
  return `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
}

/** Returns the response for `host` at `port`, or an empty string if the request fails. */
function fetchHost(port: number, host: string): Promise<string> {
  return new Promise((resolve) => {
    const request = get({ host: '127.0.0.1', port, headers: { host } }, (response) => {
      let text = '';
      response.on('data', (chunk) => (text += String(chunk)));
      response.on('end', () => resolve(text));
    });
    request.on('error', () => resolve(''));
  });
}

testWithPrograms('traefik')(
  'Traefik routes according to the keys, and follows their changes',
  async () => {
    const [port = 0] = await freePorts(1);
    const server = 'traefik/http/services/shop/loadbalancer/servers/0/url';
    await put({
      'traefik/http/routers/shop/rule': 'Host(`shop.example`)',
      'traefik/http/routers/shop/service': 'shop',
      [server]: await serve('blue'),
    });
    const flags = [
      `--entrypoints.web.address=127.0.0.1:${port}`,
      `--providers.etcd.endpoints=${cluster.endpoints}`,
      '--global.checknewversion=false',
      '--global.sendanonymoususage=false',
    ];
    started.push(new TestProcess('traefik', flags));
    const answers = (name: string) => async (): Promise<boolean> =>
      (await fetchHost(port, 'shop.example')) === name;
    await until('it routes', answers('blue'), SETTLE_MS);
    await withoutLeader(async () => {
      await put({ [server]: await serve('green') });
      await until('it follows', answers('green'), SETTLE_MS);
    });
  },
);

testWithPrograms('coredns')('CoreDNS resolves the names stored in the keys', async () => {
  const [port] = await freePorts(1);
  const file = join(cluster.directory, 'Corefile');
  const endpoint = `http://${cluster.endpoints}`;
  writeFileSync(
    file,
    `example:${port} {\n  bind 127.0.0.1\n  etcd {\n    path /names\n    endpoint ${endpoint}\n  }\n}\n`,
  );
  await put({ '/names/example/shop/a': '{"host":"10.1.0.1","ttl":5}' });
  started.push(new TestProcess('coredns', ['-conf', file]));
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  const names = (...all: string[]) => {
    return async (): Promise<boolean> => {
      const found = await resolver.resolve4('shop.example').catch(() => []);
      return found.sort().join() === all.join();
    };
  };
  await until('the server responds', names('10.1.0.1'), SETTLE_MS);
  await withoutLeader(async () => {
    await put({ '/names/example/shop/b': '{"host":"10.1.0.2","ttl":5}' });
    await until('it knows the other one', names('10.1.0.1', '10.1.0.2'), SETTLE_MS);
  });
});
