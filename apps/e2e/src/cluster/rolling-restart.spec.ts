/** Restarts the members one at a time with SIGTERM, under load through gateways. */
import { TestCluster } from '../testing/cluster/cluster.js';
import {
  FullWatcher,
  Incrementer,
  Writer,
  counterValue,
  hashesAt,
  missingWrites,
} from '../testing/cluster/load.js';
import { until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

test('a rolling restart of all members fails no call and applies each increment once', async () => {
  const cluster = await TestCluster.start({ members: 3, failover: true, gateways: 2 });
  const gateways = cluster.gateways.map((g) => g.clientUrl);
  const endpoint = (i: number): string => gateways[i % gateways.length] as string;
  const writers = [0, 1, 2, 3].map((i) => new Writer(`w${i}`, endpoint(i)).start());
  const counters = [0, 1, 2].map((i) => new Incrementer(`counter${i}`, endpoint(i)).start());
  const watchers = gateways.map((g) => new FullWatcher(g));
  const members = cluster.members.map((m) => new RawClient(m.clientUrl));
  const reader = new RawClient(endpoint(0));
  try {
    for (const member of cluster.members) {
      const before = writers.map((w) => w.acknowledged.size);
      const exit = await member.process.stop('SIGTERM');
      expect(exit.signal).toBe('SIGTERM');
      await until('writes continue without the member', () =>
        writers.every((w, i) => w.acknowledged.size > (before[i] as number) + 5),
      );
      cluster.startMember(member);
      await cluster.ready();
    }
    await Promise.all([...writers, ...counters].map((load) => load.stop()));
    expect([...writers, ...counters].flatMap((load) => load.failures)).toEqual([]);
    for (const writer of writers) expect(await missingWrites(reader, writer)).toEqual([]);
    for (const counter of counters) {
      expect(await counterValue(reader, counter.key)).toBe(counter.acknowledged);
    }
    const revision = (await reader.range({ key: Uint8Array.of(1) })).header?.revision ?? 0;
    expect(new Set(await hashesAt(members, revision)).size).toBe(1);
    await until('the watchers are at the head', () =>
      watchers.every((w) => w.failure !== null || w.revision >= revision),
    );
    expect(watchers.map((w) => [w.failure, w.opened])).toEqual(watchers.map(() => [null, 1]));
  } finally {
    await Promise.all([...writers, ...counters].map((load) => load.stop()));
    for (const w of watchers) w.close();
    for (const c of [...members, reader]) c.close();
    await cluster.stop();
  }
});
