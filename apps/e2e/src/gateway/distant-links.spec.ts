/** Large requests and responses over links with a delay, on which the flow-control windows grow. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Client, prefix } from '@conclave/sdk';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { type Path, poorLink } from '../testing/poor-path.js';
import { run } from '../testing/process.js';

const VALUE = randomBytes(500_000).toString('hex');

/** Writes eight values of 1 MiB, four at a time, and prints the MiB in the response to a list. */
const GRPCIO = `
import grpc, sys
channel = grpc.insecure_channel(sys.argv[1], [('grpc.max_receive_message_length', -1)])
put = channel.unary_unary('/etcdserverpb.KV/Put')
for keys in (b'abcd', b'efgh'):
    requests = [bytes([10, 2, 112, key, 18, 128, 128, 64]) + bytes([key]) * 2**20 for key in keys]
    for call in [put.future(request, timeout=60) for request in requests]: call.result()
print(len(channel.unary_unary('/etcdserverpb.KV/Range')(bytes([10, 1, 112, 18, 1, 113]))) >> 20)
`;

const relays: Path[] = [];
let cluster: TestCluster;
afterEach(async () => {
  await cluster.stop();
  for (const relay of relays.splice(0)) await relay.close();
});

/** Returns the `host:port` of a relay to `url`. */
async function distant(url: string): Promise<string> {
  const relay = await poorLink(url, { roundTripMs: 20 });
  relays.push(relay);
  return relay.address;
}

test('Go, grpcio and the SDK transfer large values through a gateway', async () => {
  cluster = await TestCluster.start({
    members: 1,
    gateways: 1,
    async before({ members }) {
      const { peerUrl } = members[0]!;
      Object.assign(members[0]!, {
        listenPeerUrl: peerUrl,
        peerUrl: `http://${await distant(peerUrl)}`,
      });
    },
  });
  const endpoint = await distant(cluster.gateways[0]!.clientUrl);
  const python = await run('/usr/bin/python3', ['-c', GRPCIO, endpoint]);
  expect(python).toMatchObject({ code: 0, stdout: '8\n' });

  const go = (args: string[], input = '') =>
    etcdctl(endpoint, ['--command-timeout=60s', ...args], input);
  expect(await go(['put', 'go'], VALUE)).toMatchObject({ code: 0 });
  expect(await go(['snapshot', 'save', join(cluster.directory, 'backup')])).toMatchObject({
    code: 0,
  });

  for (const scheme of ['http', 'ws']) {
    const client = new Client({ endpoints: [`${scheme}://${endpoint}`], timeoutMs: 60_000 });
    try {
      await client.kv.put(scheme, VALUE);
      for (const key of ['go', scheme])
        expect((await client.kv.get(key))?.text() === VALUE).toBe(true);
      const { entries } = await client.kv.list(prefix('p'));
      expect(entries.map(({ value }) => value.length)).toEqual(Array(8).fill(2 ** 20));
    } finally {
      client.close();
    }
  }
});
