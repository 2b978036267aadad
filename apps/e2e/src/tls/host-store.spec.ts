/** Without a CA flag, the programs and the libraries in them trust the host's certificate store. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { TestAuthority } from '../../../../libs/core/transport/sockets/src/testing/authority.js';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { runApp, startApp, until } from '../testing/process.js';

jest.setTimeout(120_000);

const onLinux = process.platform === 'linux' ? test : test.skip;
const cleanups: (() => unknown)[] = [];
afterAll(() => Promise.all(cleanups.map((cleanup) => cleanup())));

onLinux('a gateway, conclavectl, S3 and OTLP need no CA flag for a CA of the host', async () => {
  const authority = new TestAuthority();
  const { cert, key } = authority.sign('server');
  const paths: string[] = [];
  const pair = { cert: readFileSync(cert), key: readFileSync(key) };
  const mock = createServer(pair, ({ url = '' }, response) => {
    paths.push(url);
    response.writeHead(403, { connection: 'close' }).end();
  });
  cleanups.push(() => mock.close());
  await once(mock.listen(0, '127.0.0.1'), 'listening');
  const urlOf = (port: number): string => `https://127.0.0.1:${port}`;
  const mockUrl = urlOf((mock.address() as AddressInfo).port);
  const [clientUrl = '', peerUrl = '', gatewayUrl = ''] = (await freePorts(3)).map(urlOf);
  const env = { SSL_CERT_FILE: authority.cert, AWS_CA_BUNDLE: '' };
  const tls = ['', 'peer-'].flatMap((p) => [`--${p}cert-file=${cert}`, `--${p}key-file=${key}`]);

  const addresses = { name: 'm', dataDir: authority.file('data'), clientUrl, peerUrl };
  const member = startApp('node', [...memberAddressFlags(addresses), ...tls], {
    ...env,
    OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: `${mockUrl}/v1/metrics`,
    OTEL_METRIC_EXPORT_INTERVAL: '1000',
  });
  const gateway = startApp(
    'gateway',
    [`--endpoints=${peerUrl}`, `--listen-client-urls=${gatewayUrl}`, ...tls],
    env,
  );
  cleanups.push(
    () => member.stop('SIGKILL'),
    () => gateway.stop('SIGKILL'),
  );
  await until('the gateway is ready', () => gateway.output.includes('ready to serve'), 60_000);

  const put = [`--endpoints=${gatewayUrl}`, '--dial-timeout=20s', 'put', 'a', '1'];
  expect(await runApp('cli', put, { env })).toMatchObject({ code: 0, stdout: 'OK\n' });
  expect((await runApp('cli', put)).stderr).toContain('unknown authority');

  const check = ['register', 'key', 'value', `--endpoints=${gatewayUrl}`, `--http=${mockUrl}`];
  const register = startApp('cli', check, env);
  cleanups.push(() => register.stop('SIGKILL'));
  await until('the check has a response', () => register.output.includes('HTTP status 403'));

  const credentials = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
  const list = ['backup', 'list', `--from=s3://bucket?region=r&endpoint=${mockUrl}`];
  await runApp('cli', list, { env: { ...env, ...credentials } });
  expect(paths).toContainEqual(expect.stringMatching(/^\/bucket/));
  await until('metrics are exported', () => paths.includes('/v1/metrics'), 60_000);
});
