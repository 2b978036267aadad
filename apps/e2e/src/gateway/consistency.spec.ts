/** Consistency guarantees for clients behind gateways. */
import { TestCluster } from '../testing/cluster/cluster.js';
import { RawClient } from '../testing/clients/raw-client.js';

let cluster: TestCluster;
const clients: RawClient[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 2 });
});

afterAll(async () => {
  for (const client of clients) client.close();
  await cluster?.stop();
});

/** Returns a client of the gateway with this index. */
function clientOf(gateway: number): RawClient {
  const url = cluster.gateways[gateway]?.clientUrl ?? '';
  const client = new RawClient(url.replace('http://', ''), { deadlineMs: 60_000 });
  clients.push(client);
  return client;
}

const key = Buffer.from('k');

test('a client reads its own writes, whichever member serves the read', async () => {
  const [client, other] = [clientOf(0), clientOf(1)];
  for (let round = 0; round < 150; round++) {
    const value = Buffer.from(String(round));
    const revision = (await client.put({ key, value })).header?.revision ?? 0;
    const reads = await Promise.all([
      client.range({ key, serializable: true }),
      client.range({ key, serializable: true, revision }),
      // Read by revision through a gateway that did not handle the write.
      other.range({ key, serializable: true, revision }),
    ]);
    for (const { kvs } of reads) expect(String(Buffer.from(kvs[0]?.value ?? []))).toBe(`${round}`);
  }
});
