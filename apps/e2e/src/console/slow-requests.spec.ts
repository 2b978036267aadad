/** Diagnosis of a slow write after the fact, by RPC and in the console. */
import { setTimeout as pause } from 'node:timers/promises';
import { encodeUtf8, toByteString } from '@conclave/base';
import { Client, prefix } from '@conclave/sdk';
import { InsightService, type SlowCall } from '@conclave/wire';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { httpGet, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const withBrowser = testWithPrograms('chromium');
const HELD_MS = 700;
/** Distinguishes the write from the entries that a new cluster proposes by itself. */
const VALUE_BYTES = 100_000;
/**
 * A long election timeout, so that the leader does not step down while the followers are paused.
 */
const FLAGS = ['--heartbeat-interval', '100', '--election-timeout', '4000'];

let cluster: TestCluster;
let leader: MemberSlot;
let follower: MemberSlot;
let leaderId: bigint;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1, flags: FLAGS });
  leader = await leaderOf(cluster);
  const followers = cluster.members.filter((member) => member !== leader);
  follower = followers[0] as MemberSlot;
  const client = new RawClient(leader.clientUrl);
  leaderId = (await client.status()).header?.memberId ?? 0n;
  client.close();
  await lateQuorum(followers);
});

afterAll(async () => {
  await cluster?.stop();
});

async function leaderLogBytes(): Promise<number> {
  const { body } = await httpGet(`${leader.clientUrl}/metrics`);
  return Number(/^etcd_disk_wal_write_bytes_total (.*)$/m.exec(body)?.[1]);
}

/** Writes through the gateway while the followers are paused. */
async function lateQuorum(followers: readonly MemberSlot[]): Promise<void> {
  const client = new RawClient(cluster.gateways[0]?.clientUrl ?? '');
  await client.put({ key: encodeUtf8('app/quick'), value: encodeUtf8('1') });
  const before = await leaderLogBytes();
  for (const { process } of followers) process.kill('SIGSTOP');
  const written = client.put({ key: encodeUtf8('app/slow'), value: new Uint8Array(VALUE_BYTES) });
  // The leader measures the latency, so the delay starts when it has received the write.
  await until('the leader logs it', async () => (await leaderLogBytes()) >= before + VALUE_BYTES);
  await pause(HELD_MS);
  for (const { process } of followers) process.kill('SIGCONT');
  await written;
  client.close();
}

async function slowest(at: string): Promise<SlowCall> {
  const client = new RawClient(at);
  const { calls } = await client.call(InsightService.slow, { memberID: leaderId });
  client.close();
  return calls.find(({ key }) => toByteString(key) === 'app/slow') as SlowCall;
}

test.each([
  ['the member itself', () => leader.clientUrl],
  ['another member', () => follower.clientUrl],
  ['a gateway', () => cluster.gateways[0]?.clientUrl ?? ''],
])(
  '%s reports that a write waited for the quorum, and which client sent it',
  async (_name, url) => {
    const call = await slowest(url());
    expect(call.method).toBe('/etcdserverpb.KV/Put');
    expect(call.tookUs).toBeGreaterThan(0.8 * HELD_MS * 1_000);
    const waited = call.phases.find(({ name }) => name === 'replicate');
    expect(waited?.tookUs).toBeGreaterThan(0.8 * call.tookUs);
    expect(call.address).toMatch(/^127\.0\.0\.1:\d+ gateway g1 /);
  },
);

withBrowser('the page explains the delay and suggests what to check', async () => {
  const page = await ConsolePage.open(cluster.gateways[0]?.clientUrl ?? '', 'slow');
  await page.waitForText(/Put app\/slow/);
  await page.waitForText('The request waited for replication to a quorum');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('slow');
  await page.fill('Key, user or client', 'app/slow');
  await page.click('Put app/slow …');
  await page.waitForText('load on the other members');
  await page.waitForText('127.0.0.1 via gateway g1');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('slow-open');
  await page.fill('Key, user or client', 'nobody');
  await page.waitForText('match “nobody”');
  await page.close();
});

withBrowser('the page shows the busiest clients, their keys, and the watches', async () => {
  const url = cluster.gateways[0]?.clientUrl ?? '';
  const client = new Client(url);
  const watch = client.watch(prefix('busy/'));
  await watch.started;
  const page = await ConsolePage.open(url, 'slow');
  await until('the page shows all three', async () => {
    await client.kv.put('busy/x', '1');
    const text = await page.text();
    return (
      /gateway g1\s+[\d.,]+\/s/.test(text) &&
      /busy\/\s+[\d.,]+\/s/.test(text) &&
      /busy\/\*/.test(text)
    );
  });
  watch.close();
  client.close();
  await page.close();
});
