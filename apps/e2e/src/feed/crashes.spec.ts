/**
 * Kills the publisher, NATS and the leader under load. A consumer's state must equal the store, and
 * the headers must show that no message is missing or duplicated.
 *
 * Set `ALL=1 KILLS=50 SEED=1` for a long run.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { testSeed } from '@conclave/testkit';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { caughtUp, storeView } from '../testing/feed/load.js';
import { FeedCluster } from '../testing/feed/feed-cluster.js';

/** Every three kills include each kind of process. */
const KILLS = Number(process.env['KILLS'] ?? 8);
const SEED = testSeed(process.env);

jest.setTimeout(90_000 + KILLS * 15_000);

const testKills = exhaustiveOnly(test).each([KILLS]);

testKills(
  'the feed matches the store after %i kills of the publisher, NATS and the leader',
  async (kills) => {
    const feedCluster = await FeedCluster.start(SEED);
    try {
      await feedCluster.waitForPublisher();
      for (let kill = 0; kill < kills; kill++) {
        await feedCluster.killOne();
        await pause(feedCluster.random.below(1_000));
      }
      await feedCluster.stopWrites();
      const view = await feedCluster.onAnyMember((client) => caughtUp(feedCluster.nats, client));
      const store = await feedCluster.onAnyMember(storeView);
      const acknowledged = feedCluster.loads.reduce((n, load) => n + load.acknowledged, 0);
      console.log(
        `seed ${SEED}: kills ${JSON.stringify(feedCluster.killed)}, ${acknowledged} writes acknowledged, ` +
          `${view.messages} messages ${JSON.stringify(view.counts)}, store at ${store.revision}`,
      );
      expect(view.violations).toEqual([]);
      expect(view.gaps).toEqual([]);
      expect(view.counts.put).toBeGreaterThanOrEqual(acknowledged / 2);
      expect(view.keys).toEqual(store.keys);
    } finally {
      await feedCluster.stop();
    }
  },
);
