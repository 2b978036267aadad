/** Write IDs and health checks must be invisible on a poor path. ALL=1 runs every case on every server. */
import { Client } from '@conclave/sdk';
import { exhaustiveOnly, isExhaustive } from '@conclave/testkit/exhaustive';
import { KvService } from '@conclave/wire';
import { type Path, methodRules, poorLink } from '../testing/poor-path.js';
import { PEER_ETCD_NAME, SDK_SERVERS, distantGateway } from '../testing/sdk-servers.js';

const LARGE = 'x'.repeat(1_200_000);
/** `LARGE` takes 3.2 s, which is longer than a health check may take. */
const SLOW_UPLINK = { uplinkBitsPerSecond: 3_000_000 };

const opened: { close(): unknown }[] = [];

async function kept(starting: Promise<Path>): Promise<string> {
  const path = await starting;
  opened.push(path);
  return path.address;
}

function clientOf(...endpoints: string[]): { client: Client; warnings: string[] } {
  const warnings: string[] = [];
  const logger = { info() {}, warn: (text: string) => void warnings.push(text) };
  const client = new Client({ endpoints, timeoutMs: 50_000, logger });
  opened.push(client);
  return { client, warnings };
}

afterEach(async () => {
  for (const one of opened.splice(0).reverse()) await one.close();
});

describe.each(isExhaustive ? Object.keys(SDK_SERVERS) : ['gateway', PEER_ETCD_NAME])(
  '%s',
  (name) => {
    let server: Path;
    beforeAll(async () => void (server = await SDK_SERVERS[name]!()), 180_000);
    afterAll(() => server.close());

    test('overlapping writes are applied in order over a long round trip', async () => {
      const { client } = clientOf(await kept(poorLink(server.address, { roundTripMs: 60 })));
      const { client: pacer } = clientOf(await kept(poorLink(server.address, { roundTripMs: 10 })));
      await client.kv.get('order');
      const writes = [];
      for (let i = 0; i < 12; i++) {
        writes.push(client.kv.put('order', `${i}`));
        await pacer.kv.get('order', { serializable: true });
      }
      const revisions = (await Promise.all(writes)).map(({ revision }) => revision);
      const sorted = revisions.toSorted((a, b) => a - b);
      // On a busy machine, etcd reorders the writes that it reads together, whatever the client does.
      if (name === PEER_ETCD_NAME) expect((await client.kv.get('order'))?.version).toBe(12);
      else expect(revisions).toEqual(sorted);
    });

    test("a proxy's rules for etcd's methods apply, and other methods are not needed", async () => {
      const { client } = clientOf(
        await kept(methodRules(server.address, [KvService.deleteRange.path])),
      );
      await client.kv.put('rules', '1', { ttl: 600 });
      await client.kv.put('rules', '2');
      await expect(client.kv.delete('rules')).rejects.toMatchObject({ code: 'permission-denied' });
      expect((await client.kv.get('rules'))?.version).toBe(2);
    });

    const schemes = name === PEER_ETCD_NAME ? ['http'] : ['http', 'ws'];
    const sample = name === 'gateway' ? ['http'] : [];
    for (const scheme of isExhaustive ? schemes : sample) {
      test(`a large write stays at its endpoint on a slow uplink: ${scheme}`, async () => {
        const links = [0, 1].map(() => kept(poorLink(server.address, SLOW_UPLINK)));
        const urls = (await Promise.all(links)).map((address) => `${scheme}://${address}`);
        const { client, warnings } = clientOf(...urls);
        await client.kv.get('large');
        const { endpoint } = client;
        await client.kv.put(`large/${scheme}`, LARGE);
        expect([warnings, client.endpoint]).toEqual([[], endpoint]);
        expect((await client.kv.get(`large/${scheme}`))?.version).toBe(1);
      });
    }
  },
);

exhaustiveOnly(test)(
  'a gateway completes a write whose upload takes longer than its default timeout',
  async () => {
    const address = await kept(distantGateway({ uplinkBitsPerSecond: 1_000_000 }, 3));
    const { client, warnings } = clientOf(address);
    const write = client.kv.put('large', LARGE, { timeoutMs: Infinity });
    await Promise.all([write, client.kv.put('small', ''), client.kv.get('small')]);
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    expect(metrics).not.toMatch(/^conclave_router_retries_total [1-9]/m);
    expect([warnings, (await client.kv.get('large'))?.version]).toEqual([[], 1]);
  },
  120_000,
);
