/** Runs `examples/traefik-and-coredns` as its README describes. */
import { Resolver } from 'node:dns/promises';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, until } from '../testing/process.js';

let cluster: TestCluster | undefined;
const started: TestProcess[] = [];

afterAll(async () => {
  // SIGKILL would leave the commands of the instances running.
  await Promise.all(started.map((one) => one.stop('SIGTERM')));
  await cluster?.stop();
});

const get = (port: number, path = '/'): Promise<string> =>
  fetch(`http://127.0.0.1:${port}${path}`).then(
    async (response) => (await response.text()).trim(),
    () => 'refused',
  );

testWithPrograms('traefik', 'coredns')('only healthy instances receive traffic', async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
  const [http = 0, dns = 0, first = 0, second = 0] = await freePorts(4);
  const env = {
    ENDPOINTS: cluster.endpoints,
    CONCLAVECTL: `${process.execPath} ${bundle('cli')}`,
    HTTP_PORT: String(http),
    DNS_PORT: String(dns),
  };
  const start = (script: string, ...args: string[]): TestProcess => {
    const one = new TestProcess(join(REPO_ROOT, 'examples/traefik-and-coredns', script), args, env);
    started.push(one);
    return one;
  };
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${dns}`]);
  const routesTo = (...ports: number[]): Promise<void> =>
    until(`routes to ${ports.join()}`, async () => {
      const responses = [await get(http), await get(http), await get(http)];
      const records = await resolver.resolveSrv('shop.example').catch(() => []);
      return [responses, records.map(({ port }) => String(port))].every(
        (found) => [...new Set(found)].sort().join() === ports.sort().join(),
      );
    });

  start('traefik.sh');
  start('coredns.sh');
  start('instance.sh', String(first));
  const stopping = start('instance.sh', String(second));
  await routesTo(first, second);
  await get(first, '/fail');
  await routesTo(second);
  await get(first, '/recover');
  await routesTo(first, second);
  await stopping.stop('SIGTERM');
  expect(stopping.exit).toMatchObject({ code: 0 });
  expect(await get(second)).toBe('refused');
  await routesTo(first);
});
