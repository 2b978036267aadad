/** A gateway without flags follows the request limit and the election timeout of its member. */
import { Client } from '@conclave/sdk';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { RawClient } from '../testing/clients/raw-client.js';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';

const RAISED = ['--max-request-bytes=4000000', '--election-timeout=1500'];
const VALUE = Buffer.alloc(3_000_000, 'v');
const TOO_LARGE = 'larger than max';

let cluster: TestCluster;
afterEach(() => cluster.stop());

async function putOverGrpc(client: RawClient): Promise<string> {
  return client.put({ key: Buffer.from('k'), value: VALUE }).then(() => 'stored', String);
}

async function putOnce({ clientUrl }: GatewaySlot): Promise<string> {
  const client = new RawClient(clientUrl);
  return putOverGrpc(client).finally(() => client.close());
}

/** Returns the statuses of a write to the JSON API and of one to the plain HTTP API. */
async function putOverHttp({ clientUrl }: GatewaySlot): Promise<number[]> {
  const json = JSON.stringify({ key: 'aw==', value: VALUE.toString('base64') });
  const responses = [
    await fetch(`${clientUrl}/v3/kv/put`, { method: 'POST', body: json }),
    await fetch(`${clientUrl}/api/keys/k`, { method: 'PUT', body: VALUE }),
  ];
  return responses.map(({ status }) => status);
}

async function restartMember(flags: readonly string[], logged: string): Promise<void> {
  const member = cluster.members[0] as MemberSlot;
  const gateway = cluster.gateways[0] as GatewaySlot;
  await member.process.stop();
  cluster.startMember(member, flags);
  await until('the new settings', () => gateway.process.output.includes(logged), 60_000);
  await cluster.ready();
}

test('every protocol follows a change of the limit, unless the gateway has the flag', async () => {
  cluster = await TestCluster.start({
    members: 1,
    gateways: 2,
    gatewayFlags: ({ name }) => (name === 'g2' ? ['--max-request-bytes=1572864'] : []),
  });
  const [gateway, explicit] = cluster.gateways as [GatewaySlot, GatewaySlot];
  // These connections outlast the changes.
  const client = new RawClient(gateway.clientUrl);
  const socket = new Client({ endpoints: [gateway.clientUrl.replace('http', 'ws')] });
  try {
    expect(await putOverGrpc(client)).toContain(TOO_LARGE);
    await socket.kv.put('k', 'small');

    await restartMember(RAISED, '"election-timeout":1500,"max-request-bytes":4000000');
    expect(await putOverGrpc(client)).toBe('stored');
    expect(await putOverHttp(gateway)).toEqual([200, 204]);
    await socket.kv.put('k', VALUE);
    expect(await putOnce(explicit)).toContain(TOO_LARGE);

    await restartMember([], '"election-timeout":1000,"max-request-bytes":1572864');
    expect(await putOverGrpc(client)).toContain(TOO_LARGE);
  } finally {
    client.close();
    socket.close();
  }
});

exhaustiveOnly(test)(
  "requests wait for two of the member's election timeouts and 5 s",
  async () => {
    cluster = await TestCluster.start({
      members: 1,
      gateways: 1,
      flags: ['--election-timeout=3000'],
    });
    await cluster.members[0]?.process.stop();
    const waits = ['/v3/kv/put', '/api/keys/k', '/v2/keys/k'].map(async (path) => {
      const [method, body] = path.startsWith('/v3')
        ? ['POST', '{"key":"aw=="}']
        : ['PUT', 'value=v'];
      const startMs = performance.now();
      const { ok } = await fetch(`${cluster.gateways[0]?.clientUrl}${path}`, { method, body });
      // With the default, the request would fail after 7 s.
      return { path, ok, hasWaited: performance.now() - startMs > 10_000 };
    });
    for (const wait of await Promise.all(waits))
      expect(wait).toMatchObject({ ok: false, hasWaited: true });
  },
);
