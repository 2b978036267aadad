/** A transaction that the flags allow, but that would exhaust the member's heap. */
import { PutRequest } from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { TestCluster } from '../testing/cluster/cluster.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 1,
    gateways: 1,
    flags: ['--max-txn-ops=1000000'],
    env: { NODE_OPTIONS: '--max-old-space-size=48 --max-semi-space-size=1' },
  });
});
afterAll(() => cluster.stop());

const puts = (length: number) => ({
  success: Array.from({ length }, (_, i) => {
    const requestPut = PutRequest.create({ key: Buffer.from(`${i}`) });
    return { request: { $case: 'requestPut' as const, requestPut } };
  }),
});

test('a member refuses it, directly and through a gateway, and accepts a smaller one', async () => {
  const wide = puts(100_000);
  for (const { clientUrl } of [...cluster.members, ...cluster.gateways]) {
    const client = new RawClient(clientUrl, { deadlineMs: 60_000 });
    try {
      await expect(client.txn(wide)).rejects.toMatchObject({
        code: 3,
        text: 'etcdserver: too many operations in txn request',
      });
      expect((await client.txn(puts(1_000))).succeeded).toBe(true);
    } finally {
      client.close();
    }
  }
});
