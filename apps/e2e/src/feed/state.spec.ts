/** With `--feed-state`, the manual's consumer always becomes correct again. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { putOp } from '../testing/cluster/steady-client.js';
import { FeedSetup, conclavectl } from '../testing/feed/feed-setup.js';
import { caughtUp } from '../testing/feed/load.js';
import { NatsServer } from '../testing/feed/nats.js';
import { TestCa } from '../testing/tls/certificates.js';

async function putKeys(setup: FeedSetup, count: number): Promise<void> {
  const client = setup.client();
  for (let from = 0; from < count; from += 100)
    await client.txn({
      success: Array.from({ length: 100 }, (_, i) => putOp(`k/${from + i}`, 'v')),
    });
}

for (const [gateways, runner] of [test, exhaustiveOnly(test)].entries()) {
  runner(
    `a consumer survives a lost NATS volume, with TLS and authentication (${gateways} gateways)`,
    async () => {
      const directory = mkdtempSync(join(tmpdir(), 'conclave-feed-'));
      const ca = await TestCa.make(directory, 'ca');
      const { cert, key } = await ca.sign('nats', 'IP:127.0.0.1,DNS:localhost');
      writeFileSync(join(directory, 'token'), 'secret');
      const nats = await NatsServer.start('secret', {
        config: `tls { cert_file: "${cert}", key_file: "${key}" }`,
      });
      const flags = [
        '--feed-state',
        `--feed-nats-ca-file=${ca.cert}`,
        `--feed-nats-token-file=${directory}/token`,
      ];
      const env = { CONCLAVE_CLIENT_CERT_AUTH: 'true', CONCLAVE_PEER_CLIENT_CERT_AUTH: 'true' };
      await FeedSetup.run(nats, { flags, gateways, tls: true, env }, async (setup) => {
        const files = Object.entries({ cacert: 'ca.crt', cert: 'shared.crt', key: 'shared.key' });
        const access = files.map(
          ([flag, file]) => `--${flag}=${join(setup.cluster.directory, file)}`,
        );
        const commands = [
          'user add root --no-password',
          'user add shared --no-password',
          'role add root',
          'user grant-role shared root',
          'auth enable',
        ];
        for (const command of commands)
          await conclavectl(
            ...command.split(' '),
            `--endpoints=${setup.member.clientUrl}`,
            ...access,
          );
        const consumer = setup.consumer({ NATS_TOKEN: 'secret', NODE_EXTRA_CA_CERTS: ca.cert });
        const client = setup.client();
        await putKeys(setup, 100);
        await consumer.matches(client);
        await nats.kill();
        rmSync(join(nats.directory, 'jetstream'), { recursive: true });
        await client.deleteRange({ key: Buffer.from('k/7') });
        await client.compact({ revision: await setup.put('new') });
        await nats.start();
        await consumer.matches(client);
        expect(consumer.exit).toBeNull();
      });
    },
  );
}

exhaustiveOnly(test)(
  'publishes the state again when it expires, and reports a stream that is too small',
  async () => {
    const flags = ['--feed-state', '--feed-stream-max-bytes=500000'];
    await FeedSetup.run(await NatsServer.start(), { flags }, async (setup) => {
      const { nats, member } = setup;
      await setup.consumer().matches(setup.client());
      await putKeys(setup, 10_000);
      await setup.metric('conclave_feed_state_too_large');
      await nats.manage(({ streams }) => streams.update('CONCLAVE', { max_bytes: 50_000_000 }));
      await setup.consumer().matches(setup.client());
      await caughtUp(nats, setup.client());
      expect(member.process.output).not.toContain('published a gap');
    });
  },
);
