/**
 * Insight.Report and Insight.Top, forwarded by any member or gateway, including when a member is
 * down.
 */
import { Client } from '@conclave/sdk';
import { InsightService, type ReportResponse } from '@conclave/wire';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';

let cluster: TestCluster;
const clients: Client[] = [];

function clientAt(url: string): Client {
  const client = new Client({ endpoints: [url] });
  clients.push(client);
  return client;
}

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1 });
});

afterEach(() => {
  for (const client of clients.splice(0)) client.close();
});

afterAll(() => cluster.stop());

async function idOf({ clientUrl }: MemberSlot): Promise<bigint> {
  const { header } = await clientAt(clientUrl).request(InsightService.report, {});
  return header?.memberId ?? 0n;
}

test("each member's report is available through every other member and through a gateway", async () => {
  const ids = await Promise.all(cluster.members.map(idOf));
  expect(new Set(ids).size).toBe(3);
  for (const { clientUrl } of [...cluster.members, ...cluster.gateways]) {
    const client = clientAt(clientUrl);
    const reports: ReportResponse[] = [];
    for (const memberID of ids) {
      reports.push(await client.request(InsightService.report, { memberID }));
    }
    expect(reports.map(({ header }) => header?.memberId)).toEqual(ids);
    for (const one of reports) {
      expect(one.metrics).toContain('\netcd_server_has_leader 1\n');
      expect(JSON.parse(one.vars)).toHaveProperty('memstats.HeapSys');
      expect(one.connected.toSorted()).toEqual(ids.toSorted());
      expect(one.diskTotalBytes).toBeGreaterThan(one.diskFreeBytes);
      expect(Math.abs(Date.now() - one.nowMs)).toBeLessThan(60_000);
      expect(one.startedMs).toBeGreaterThanOrEqual(Math.floor(performance.timeOrigin));
    }
  }
});

test('Top needs no flag, reports that counting has just started, and then lists clients and keys', async () => {
  const client = clientAt(cluster.gateways[0]?.clientUrl as string);
  const memberID = await idOf(cluster.members[0] as MemberSlot);
  const first = await client.request(InsightService.top, { memberID });
  expect(first.countedMs).toBe(0);
  const direct = clientAt(cluster.members[0]?.clientUrl as string);
  for (let i = 0; i < 20; i++) await direct.kv.put(`app/cart/${i}`, 'x'.repeat(100));
  const second = await client.request(InsightService.top, { memberID, depth: 1 });
  expect(second.countedMs).toBeGreaterThan(0);
  const top = JSON.parse(second.json) as { prefixes: object[]; clients: object[] };
  expect(top.prefixes[0]).toMatchObject({ prefix: 'app/', keys: 20 });
  expect(top.clients).toContainEqual(expect.objectContaining({ client: '127.0.0.1' }));
});

test('a killed member is reported as disconnected, instead of timing out', async () => {
  const [one, , three] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const memberID = await idOf(three);
  three.process.kill('SIGKILL');
  const asked = [one, ...cluster.gateways].map(async ({ clientUrl }) => {
    const refused = clientAt(clientUrl).request(InsightService.report, { memberID });
    await expect(refused).rejects.toThrow(/member \S+ (is not connected|disconnected)/);
  });
  await Promise.all(asked);
});
