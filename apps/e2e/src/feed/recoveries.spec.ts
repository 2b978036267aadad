/** A stream belongs to one timeline: it continues after a recovery, and a copy cannot use it. */
import { cpSync, rmSync } from 'node:fs';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import {
  FeedSetup,
  conclavectl,
  restoreSnapshot,
  saveSnapshot,
} from '../testing/feed/feed-setup.js';
import { caughtUp, storeView } from '../testing/feed/load.js';
import { NatsServer } from '../testing/feed/nats.js';
import { PREVIOUS_RELEASE, bundleRelease, healthy, until } from '../testing/process.js';

const FORCE = '--force-new-cluster';

/** Saves the data, and returns a function that starts the stopped member from it. */
type Recovery = (setup: FeedSetup) => Promise<() => Promise<void>>;

function fromDirectory(...flags: string[]): Recovery {
  return async (setup) => {
    const { dataDir } = await setup.copy();
    return () => {
      rmSync(setup.member.dataDir, { recursive: true });
      cpSync(dataDir, setup.member.dataDir, { recursive: true });
      return setup.start(setup.member, ...flags);
    };
  };
}

function fromSnapshot(...flags: string[]): Recovery {
  return async (setup) => {
    const file = await saveSnapshot(setup.cluster);
    return async () => {
      await restoreSnapshot(file, [setup.member], ...flags);
      await setup.start(setup.member);
    };
  };
}

exhaustiveOnly(test).each<[string, Recovery, number]>([
  ['a reverted disk', fromDirectory(), 0],
  ['a forced start', fromDirectory(FORCE), 0],
  ['a forced start, from a gateway', fromDirectory(FORCE), 1],
  [
    'a forced start without a revision gap, from a gateway',
    fromDirectory(FORCE, '--revision-gap=off'),
    1,
  ],
  ['a restore with a new token', fromSnapshot('--revision-gap=on', '--initial-cluster-token=b'), 0],
  ['a restore without a revision gap', fromSnapshot('--revision-gap=off'), 0],
  [
    'a restore with a bump',
    fromSnapshot('--revision-gap=off', '--bump-revision=1000000', '--mark-compacted'),
    0,
  ],
])(
  'continues with a gap message that covers the lost writes after %s',
  async (_name, save, gateways) => {
    await FeedSetup.run(
      await NatsServer.start(),
      { flags: ['--feed-state'], gateways },
      async (setup) => {
        const { nats, member } = setup;
        const consumer = setup.consumer();
        await setup.put('kept');
        await consumer.matches(setup.client());
        const recover = await save(setup);
        const first = await setup.put('kept', 'lost');
        await caughtUp(nats, setup.client());
        const last = await setup.put('lost');
        await consumer.matches(setup.client());
        await member.process.stop();
        await nats.kill();
        await recover();
        // Without a revision gap, the store passes the stream's revision before the feed resumes.
        for (let i = 0; i < 20; i++) await setup.put(`new/${i}`);
        await nats.start();
        await consumer.matches(setup.client());
        const view = await caughtUp(nats, setup.client());
        expect(view.violations).toEqual([]);
        expect(view.gaps.some(({ from, to }) => from <= first && to >= last)).toBe(true);
        expect(view.keys).toEqual((await storeView(setup.client())).keys);
      },
    );
  },
);

exhaustiveOnly(test)(
  'a gateway reports a restore although the last message matches it',
  async () => {
    await FeedSetup.run(await NatsServer.start(), { gateways: 1 }, async (setup) => {
      const { nats, member } = setup;
      await caughtUp(nats, setup.client());
      const recover = await fromSnapshot('--revision-gap=off')(setup);
      const lost = await setup.put('lost');
      await setup.put('deleted');
      await caughtUp(nats, setup.client());
      await conclavectl('del', 'deleted', `--endpoints=${member.clientUrl}`);
      await until(
        'the deletion is published',
        async () => !(await nats.replay()).keys.has('deleted'),
      );
      await member.process.stop();
      await nats.kill();
      await recover();
      for (let i = 0; i < 20; i++) await setup.put(`new/${i}`);
      await nats.start();
      const { gaps } = await caughtUp(nats, setup.client());
      expect(gaps.some(({ from, to }) => from <= lost && to >= lost)).toBe(true);
    });
  },
);

test('a staging copy neither uses nor creates the stream, even while its original is down', async () => {
  await FeedSetup.run(await NatsServer.start(), {}, async (setup) => {
    const { nats, member } = setup;
    await caughtUp(nats, setup.client());
    const copy = await setup.copy();
    await member.process.stop('SIGTERM');
    await nats.manage(({ streams }) => streams.delete('CONCLAVE'));
    await setup.start(copy, FORCE);
    await setup.put('staging', 'v', copy);
    await setup.stopped('foreign', 1, copy);
    expect(await nats.manage(({ streams }) => streams.names().next())).toEqual([]);
    await setup.start(member);
    const view = await caughtUp(nats, setup.client());
    expect(view.keys).toEqual((await storeView(setup.client())).keys);
  });
});

exhaustiveOnly(test)(
  'a restore at new addresses takes the stream on request, once the original has stopped',
  async () => {
    await FeedSetup.run(await NatsServer.start(), {}, async (setup) => {
      const { nats, member, cluster } = setup;
      await caughtUp(nats, setup.client());
      const moved = await cluster.reserve('moved');
      await restoreSnapshot(await saveSnapshot(cluster), [moved], '--revision-gap=on');
      await setup.start(moved);
      const advice = () => /run: conclavectl ([^"]+)"/.exec(moved.process.output)?.[1] ?? '';
      await until('the advice is logged', () => advice() !== '');
      const takeOver = () => conclavectl(...advice().split(' '), `--endpoints=${moved.clientUrl}`);
      await takeOver();
      await until('the original is found', () =>
        moved.process.output.includes('it was found publishing'),
      );
      expect((await caughtUp(nats, setup.client())).gaps).toEqual([]);
      await member.process.stop();
      await takeOver();
      expect((await caughtUp(nats, setup.client(moved))).gaps).toHaveLength(1);
      await setup.start(member);
      await setup.put('old site');
      await setup.stopped('foreign');
      const view = await caughtUp(nats, setup.client(moved));
      expect([view.violations, view.gaps.length, view.keys.has('old site')]).toEqual([
        [],
        1,
        false,
      ]);
    });
  },
);

exhaustiveOnly(test)('a promoted standby continues the stream', async () => {
  await FeedSetup.run(await NatsServer.start(), { flags: ['--auto-join'] }, async (setup) => {
    const { nats, member, cluster } = setup;
    await caughtUp(nats, setup.client());
    const standby = await cluster.reserve('standby');
    cluster.startMember(standby, ['--standby', `--initial-cluster=m1=${member.peerUrl}`]);
    await until('the standby is an owner', async () => {
      const request = { key: Buffer.from('_conclave/feed-owner/CONCLAVE'), serializable: true };
      const response = await setup
        .client(standby)
        .range(request)
        .catch(() => null);
      return Buffer.from(response?.kvs[0]?.value ?? []).includes(standby.peerUrl);
    });
    await standby.process.stop('SIGTERM');
    const lost = await setup.put('lost');
    await caughtUp(nats, setup.client());
    await member.process.stop();
    cluster.startMember(standby, [FORCE]);
    await healthy(standby);
    const view = await caughtUp(nats, setup.client(standby));
    expect(view.violations).toEqual([]);
    expect(view.gaps.map(({ from, to }) => from <= lost && lost <= to)).toEqual([true]);
  });
});

exhaustiveOnly(test)(
  'the stream of the previous release is closed to a copy, and survives an upgrade and a downgrade',
  async () => {
    await bundleRelease(PREVIOUS_RELEASE);
    const build = `node-${PREVIOUS_RELEASE}` as const;
    await FeedSetup.run(await NatsServer.start(), { build }, async (setup) => {
      const { nats, member } = setup;
      await caughtUp(nats, setup.client());
      const copy = await setup.copy();
      copy.build = 'node';
      await setup.start(copy, FORCE);
      await setup.stopped('foreign', 1, copy);
      for (member.build of ['node', build] as const) {
        await member.process.stop('SIGTERM');
        await setup.start(member);
        const view = await caughtUp(nats, setup.client());
        expect([view.violations, view.gaps]).toEqual([[], []]);
        expect(view.keys).toEqual((await storeView(setup.client())).keys);
      }
    });
  },
);
