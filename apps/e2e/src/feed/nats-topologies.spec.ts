/** The feed with NATS servers that differ from the default: leaf nodes, and a TLS handshake before the greeting. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FeedSetup } from '../testing/feed/feed-setup.js';
import { NEWEST_NATS, natsProgram } from '../testing/feed/nats-releases.js';
import { NatsServer } from '../testing/feed/nats.js';
import { freePorts } from '../testing/ports.js';
import { until } from '../testing/process.js';
import { TestCa } from '../testing/tls/certificates.js';

const program = natsProgram(NEWEST_NATS);

const publishes = ({ member }: FeedSetup, times = 1): Promise<void> =>
  until(
    'it publishes',
    () => member.process.output.split('feed: started publishing').length > times,
  );

test('two clusters use one stream name in two JetStream domains', async () => {
  const [port] = await freePorts(1);
  const start = (domain: string, leaf: string): Promise<NatsServer> =>
    NatsServer.start('', {
      program,
      config: `jetstream { domain: ${domain} }\nleafnodes { ${leaf} }`,
    });
  const hub = await start('hub', `listen: 127.0.0.1:${port}`);
  await FeedSetup.run(hub, { flags: ['--feed-prefix=hub'] }, async (first) => {
    await publishes(first);
    const edge = await start('edge', `remotes: [{ url: "nats://127.0.0.1:${port}" }]`);
    await until('the leaf connects', () => edge.process.output.includes('JetStream using domains'));
    await FeedSetup.run(edge, { flags: ['--feed-prefix=edge'] }, async (second) => {
      await publishes(second);
      await second.put('key');
      await until('the key arrives', async () =>
        (await edge.replay('CONCLAVE', 'edge')).keys.has('key'),
      );
    });
  });
});

test('the feed follows a server with handshake_first, also when it stops requiring it', async () => {
  const ca = await TestCa.make(mkdtempSync(join(tmpdir(), 'conclave-feed-')), 'ca');
  const { cert, key } = await ca.sign('nats', 'IP:127.0.0.1');
  const config = (isFirst: boolean): string =>
    `tls { cert_file: "${cert}", key_file: "${key}", handshake_first: ${isFirst} }`;
  const options = { program, config: config(true) };
  const nats = await NatsServer.start('', options);
  await FeedSetup.run(nats, { flags: [`--feed-nats-ca-file=${ca.cert}`] }, async (setup) => {
    await publishes(setup);
    await nats.kill();
    options.config = config(false);
    await nats.start();
    await publishes(setup, 2);
  });
});
