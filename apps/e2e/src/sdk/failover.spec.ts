/**
 * Uses the SDK while members of a three-member cluster, usually the leader, are killed and
 * restarted. Watches must deliver the exact history, each acknowledged write must be applied once,
 * and no lease that was renewed in time may be reported lost.
 *
 * Set `KILLS=30 SEED=1` for a long run.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Random } from '@conclave/base';
import { Client, ClientError, prefix, put, when, type WatchBatch } from '@conclave/sdk';
import { testSeed } from '@conclave/testkit';
import { TestCluster } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';

const KILLS = Number(process.env['KILLS'] ?? 4);
const SEED = testSeed(process.env);
const WRITERS = 4;
const WRITE_PAUSE_MS = 100;

jest.setTimeout(90_000 + KILLS * 30_000);

/** Increments its own key exactly once per step, retrying failed attempts. */
class Writer {
  readonly #client: Client;
  readonly #key: string;
  #isStopped = false;
  count = 0;
  /** The number of attempts with an unknown outcome. */
  unsure = 0;
  readonly done: Promise<void>;

  constructor(client: Client, key: string) {
    this.#client = client;
    this.#key = key;
    this.done = this.#run();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const next = `${this.count + 1}`;
      const before =
        this.count === 0 ? when(this.#key).isMissing() : when(this.#key).value.is(`${this.count}`);
      const writes = [put(this.#key, next), put(`${this.#key}/copy`, 'x'.repeat(this.count % 500))];
      try {
        const { succeeded } = await this.#client.kv.txn({ if: [before], do: writes });
        // A failed comparison means that the previous attempt was applied but not acknowledged.
        if (!succeeded) expect((await this.#client.kv.get(this.#key))?.text()).toBe(next);
        this.count++;
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        expect(['unavailable', 'timeout', 'unknown']).toContain(error.code);
        this.unsure++;
      }
      await pause(WRITE_PAUSE_MS);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.done;
  }
}

function lineOf({ revision, events }: WatchBatch): string {
  const texts = events.map(({ type, entry }) => `${type} ${entry.key}=${entry.text()}`);
  return `${revision}: ${texts.join()}`;
}

/** Returns the watch events from `revision` until the key `end` is written. */
async function historyBy(
  client: Client,
  revision: number,
  pauseMs: () => number,
): Promise<string[]> {
  const lines: string[] = [];
  const watch = client.watch(prefix(''), { revision, bufferBytes: 20_000 });
  for await (const batch of watch.batches()) {
    lines.push(lineOf(batch));
    if (batch.events.some(({ entry }) => entry.key === 'end')) break;
    const ms = pauseMs();
    if (ms > 0) await pause(ms);
  }
  return lines;
}

test(`${KILLS} member kills lose no event or write, duplicate none, and expire no lease`, async () => {
  const random = new Random(SEED);
  const cluster = await TestCluster.start({ members: 3, failover: true });
  const clients: Client[] = [];
  const client = (): Client => {
    clients.push(new Client(cluster.endpoints));
    return clients.at(-1) as Client;
  };
  try {
    const main = client();
    const { revision } = await main.kv.put('begin', '');
    const shared = client();
    const watches = [
      historyBy(shared, revision, () => 0),
      historyBy(shared, revision, () => (random.chance(0.02) ? 100 : 0)),
      historyBy(client(), revision, () => 0),
    ];
    const lease = await main.lease({ ttl: 10 });
    await main.kv.put('alive', '', { lease });
    const writers = Array.from({ length: WRITERS }, (_, i) => new Writer(client(), `w${i}`));
    let leaders = 0;
    for (let kill = 0; kill < KILLS; kill++) {
      const leader = await cluster.leader();
      const victim = random.chance(0.6) && leader !== null ? leader : random.pick(cluster.members);
      if (victim === leader) leaders++;
      const counts = writers.map((writer) => writer.count);
      await victim.process.stop('SIGKILL');
      await until('all write again', async () =>
        writers.every((writer, i) => writer.count > (counts[i] as number) + 5),
      );
      cluster.startMember(victim);
      await cluster.ready();
    }
    for (const writer of writers) await writer.stop();
    expect(lease.signal.aborted).toBe(false);
    expect(await main.kv.get('alive')).not.toBeNull();
    await main.kv.put('end', '');
    const seen = await Promise.all(watches);
    // Read the reference history after the last kill.
    const truth = await historyBy(client(), revision, () => 0);
    const writes = writers.reduce((n, writer) => n + writer.count, 0);
    const unsure = writers.reduce((n, writer) => n + writer.unsure, 0);
    console.log(
      `seed ${SEED}: ${KILLS} kills, ${leaders} of leaders, ${writes} writes, ${unsure} of unknown fate, ` +
        `${truth.length} revisions`,
    );
    for (const lines of seen) expect(lines).toEqual(truth);
    expect(truth).toHaveLength(writes + 3);
    expect(truth.map((line) => Number.parseInt(line, 10))).toEqual(
      truth.map((_, i) => revision + i),
    );
    for (const [i, writer] of writers.entries()) {
      expect((await main.kv.get(`w${i}`))?.text()).toBe(`${writer.count}`);
    }
    await lease.revoke();
  } finally {
    for (const one of clients) one.close();
    await cluster.stop();
  }
});

test('a followed key leaves a frozen gateway, and is stale while no member responds', async () => {
  const cluster = await TestCluster.start({ members: 1, gateways: 2 });
  const [member, frozen, other] = [cluster.members[0]!, cluster.gateways[0]!, cluster.gateways[1]!];
  const followers = ['http', 'ws'].map((scheme) => {
    const client = new Client();
    client.setEndpoints([frozen, other].map(({ clientUrl }) => clientUrl.replace('http', scheme)));
    const seen: string[] = [];
    const values = client.key('config').values({
      absent: 'absent',
      onStale: ({ code }) => seen.push(code),
      onResume: () => seen.push('resumed'),
    });
    const done = (async () => {
      for await (const value of values) seen.push(value);
    })();
    return { client, seen, done };
  });
  const allSee = (last: string): Promise<unknown> =>
    until(last, () => followers.every(({ seen }) => seen.at(-1) === last), 60_000);
  const writer = new Client(member.clientUrl);
  try {
    await allSee('absent');
    await writer.kv.put('config', 'one');
    await allSee('one');
    const reasons: string[] = [];
    for (const { client } of followers)
      client.on('disconnected', (e) => reasons.push(e.error.message));
    frozen.process.kill('SIGSTOP');
    await writer.kv.put('config', 'two');
    await allSee('two');
    for (const { client, seen } of followers) {
      expect(seen).toEqual(['absent', 'one', 'unavailable', 'resumed', 'two']);
      expect(new URL(client.endpoint).port).toBe(new URL(other.clientUrl).port);
    }
    expect(reasons).toEqual(followers.map(() => expect.stringContaining('is not responding')));
    frozen.process.kill('SIGCONT');
    member.process.kill('SIGSTOP');
    await allSee('unavailable');
    member.process.kill('SIGCONT');
    await allSee('resumed');
  } finally {
    for (const { client } of [...followers, { client: writer }]) client.close();
    for (const { process } of [frozen, member]) process.kill('SIGCONT');
    await cluster.stop();
  }
  await Promise.all(followers.map(({ done }) => done));
});
