/** Pauses the feed's publisher with SIGSTOP until its claim expires, and then resumes it. */
import { testSeed } from '@conclave/testkit';
import type { MemberSlot } from '../testing/cluster/cluster.js';
import { caughtUp, publisherOf, storeView } from '../testing/feed/load.js';
import { FeedCluster } from '../testing/feed/feed-cluster.js';
import { until } from '../testing/process.js';
import type { RawClient } from '../testing/clients/raw-client.js';

const SEED = testSeed(process.env);

test(`a publisher that was paused for longer than its lease publishes no duplicates (SEED=${SEED})`, async () => {
  const feedCluster = await FeedCluster.start(SEED);
  try {
    const first = await feedCluster.waitForPublisher();
    first.process.kill('SIGSTOP');
    await until('another member publishes', async () => {
      const others = feedCluster.cluster.members.filter((m) => m !== first);
      const client = feedCluster.clients[
        feedCluster.cluster.members.indexOf(others[0] as MemberSlot)
      ] as RawClient;
      const name = await publisherOf(client).catch(() => null);
      return others.some((m) => m.name === name);
    });
    const hasLogged = ({ process }: MemberSlot, message: string, from = 0): boolean =>
      process.output.slice(from).includes(`feed: ${message}`);
    await until('the successor has started', () =>
      feedCluster.cluster.members.some((m) => m !== first && hasLogged(m, 'started publishing')),
    );
    const pausedAt = first.process.output.length;
    first.process.kill('SIGCONT');
    await until('the first steps down', () =>
      hasLogged(first, 'no longer the publisher', pausedAt),
    );
    await feedCluster.stopWrites();
    const view = await feedCluster.onAnyMember((client) => caughtUp(feedCluster.nats, client));
    const store = await feedCluster.onAnyMember(storeView);
    expect(view.violations).toEqual([]);
    expect(view.gaps).toEqual([]);
    expect(view.keys).toEqual(store.keys);
    await feedCluster.cluster.ready();
  } finally {
    await feedCluster.stop();
  }
});
