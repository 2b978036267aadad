/** A feed that has stopped, or is about to, is reported with advice that works. */
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { FeedSetup, conclavectl } from '../testing/feed/feed-setup.js';
import { caughtUp } from '../testing/feed/load.js';
import { NEWEST_NATS, natsProgram } from '../testing/feed/nats-releases.js';
import { NatsServer } from '../testing/feed/nats.js';
import { until } from '../testing/process.js';

exhaustiveOnly(test)(
  'warns before an existing stream fills NATS, reports the stop, and resumes with a limit',
  async () => {
    const config = 'jetstream { max_file_store: 4MB }';
    const nats = await NatsServer.start('', { program: natsProgram(NEWEST_NATS), config });
    await nats.manage(({ streams }) => streams.add({ name: 'CONCLAVE', subjects: ['conclave.>'] }));
    await FeedSetup.run(nats, { flags: ['--feed-stream-max-bytes=2000000'] }, async (setup) => {
      const fill = async (count: number): Promise<void> => {
        for (let i = 0; i < count; i++) await setup.put('large', 'x'.repeat(200_000));
      };
      await fill(9);
      await setup.metric('conclave_feed_storage_used_ratio', 0.8);
      expect(await setup.doctor()).toMatch(/change feed uses \d+%/);
      await fill(15);
      await setup.stopped('full');
      await nats.manage(({ streams }) => streams.update('CONCLAVE', { max_bytes: 2_000_000 }));
      const view = await caughtUp(nats, setup.client());
      expect([view.violations, view.gaps]).toEqual([[], []]);
    });
  },
);

exhaustiveOnly(test)(
  "a member reports a gateway's idle feed when it stops, until it is retired",
  async () => {
    await FeedSetup.run(await NatsServer.start(), { gateways: 1 }, async (setup) => {
      await caughtUp(setup.nats, setup.client());
      await setup.nats.manage(({ streams }) =>
        streams.update('CONCLAVE', { subjects: ['other.>'] }),
      );
      await setup.stopped('refused', 30);
      expect(await setup.doctor()).toContain(
        'the change feed has stopped: its stream is unsuitable',
      );
      await setup.cluster.gateways[0]?.process.stop();
      await setup.stopped('no-publisher', 30);
      await conclavectl(
        'del',
        '--prefix',
        '_conclave/feed-owner/',
        `--endpoints=${setup.member.clientUrl}`,
      );
      await until(
        'the finding is gone',
        async () => !(await setup.doctor()).includes('feed-stopped'),
      );
    });
  },
);

exhaustiveOnly(test).each([0, 1])(
  'an idle feed keeps its session until NATS freezes (%d gateways)',
  async (gateways) => {
    await FeedSetup.run(
      await NatsServer.start(),
      { gateways, flags: ['--feed-stream-max-age=60s'] },
      async (setup) => {
        const { nats, member, cluster } = setup;
        await caughtUp(nats, setup.client());
        // The next watch starts after the store's revision.
        await nats.kill();
        await nats.start();
        const publisher = { ...member, ...cluster.gateways[0], build: member.build };
        await setup.metric('conclave_feed_published_total{type="mark"}', 1, publisher);
        expect(publisher.process.output).not.toContain('reports no progress');
        nats.process.kill('SIGSTOP');
        await setup.stopped(gateways ? 'no-publisher' : 'disconnected', 30);
        expect(await setup.doctor()).toContain('the change feed has stopped');
      },
    );
  },
);
