/** `doctor` and the console warn about a port that verifies certificates against the host's store. */
import { readFileSync } from 'node:fs';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestAuthority } from '../../../../libs/core/transport/sockets/src/testing/authority.js';
import { SEGMENT_FLAGS, memberAddressFlags } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, httpGet, isReady, runApp, startApp, until } from '../testing/process.js';

jest.setTimeout(120_000);

/** `SSL_CERT_FILE` selects the host's store only on Linux. */
const onLinux = process.platform === 'linux' ? describe : describe.skip;

onLinux("the host's certificate store", () => {
  const [own, foreign] = [new TestAuthority(), new TestAuthority()];
  const { cert, key } = own.sign('server');
  const pairs = ['', 'peer-'].flatMap((p) => [`--${p}cert-file=${cert}`, `--${p}key-file=${key}`]);
  const REQUIRED = ['--client-cert-auth', '--peer-client-cert-auth'];
  const started: TestProcess[] = [];
  let members = 0;
  afterEach(() => Promise.all(started.splice(0).map((one) => one.stop('SIGKILL'))));

  /** Starts a server on a host whose store has `foreign`. It also has a client URL without TLS. */
  async function start(app: 'node' | 'gateway', flags: readonly string[]) {
    const [plainPort, clientPort, peerPort] = await freePorts(3);
    const plainUrl = `http://127.0.0.1:${plainPort}`;
    const [clientUrl, peerUrl] = [
      `https://127.0.0.1:${clientPort}`,
      `https://127.0.0.1:${peerPort}`,
    ];
    const slot = {
      name: 'm',
      dataDir: own.file(`data-${members++}`),
      clientUrl: plainUrl,
      peerUrl,
    };
    const member = app === 'node' ? [...memberAddressFlags(slot), ...SEGMENT_FLAGS] : [];
    const args = [...member, `--listen-client-urls=${plainUrl},${clientUrl}`, ...flags];
    const server = startApp(app, args, { SSL_CERT_FILE: foreign.cert });
    started.push(server);
    await until(`the ${app} serves`, () => isReady(server), 60_000);
    return { plainUrl, clientUrl, peerUrl, dataDir: slot.dataDir };
  }

  async function warnings(url: string): Promise<{ what: string; cure: string }[]> {
    const { stdout } = await runApp('cli', [`--endpoints=${url}`, 'doctor', '--write-out=json']);
    const { findings } = JSON.parse(stdout) as {
      findings: { code: string; what: string; cure: string }[];
    };
    return findings.filter(({ code }) => code === 'host-trust-store');
  }

  /** Whether each URL accepts `CN=root` from the CA in the host's store. */
  function acceptsForeign(urls: string[], serverCa = own.cert): Promise<boolean[]> {
    const root = foreign.sign('root');
    const tls = {
      ca: readFileSync(serverCa),
      cert: readFileSync(root.cert),
      key: readFileSync(root.key),
    };
    return Promise.all(
      urls.map(async (url) => (await httpGet(`${url}/version`, tls)).status === 200),
    );
  }

  test('doctor names the flags that stop a member from trusting it', async () => {
    const before = await start('node', [...pairs, ...REQUIRED]);
    expect(await acceptsForeign([before.clientUrl, before.peerUrl])).toEqual([true, true]);
    const found = await warnings(before.plainUrl);
    expect(found.map(({ what }) => what)).toEqual([
      "m verifies client certificates against the host's certificate store",
      "m verifies peer certificates against the host's certificate store",
    ]);

    const advised = found.map(({ cure }) => `${/--[a-z-]+/.exec(cure)?.[0]}=${own.cert}`);
    const after = await start('node', [...pairs, ...REQUIRED, ...advised]);
    expect(await acceptsForeign([after.clientUrl, after.peerUrl])).toEqual([false, false]);
    expect(await warnings(after.plainUrl)).toEqual([]);
  });

  test('doctor warns about auto-TLS only if the member also requires certificates', async () => {
    const { plainUrl } = await start('node', ['--auto-tls', '--peer-auto-tls']);
    expect(await warnings(plainUrl)).toEqual([]);

    const strict = await start('node', ['--auto-tls', '--peer-auto-tls', '--client-cert-auth']);
    const selfSigned = `${strict.dataDir}/fixtures/client/cert.pem`;
    expect(await acceptsForeign([strict.clientUrl], selfSigned)).toEqual([true]);
    expect(await warnings(strict.plainUrl)).toHaveLength(1);
  });

  testWithPrograms('chromium')(
    'the console and doctor warn about a member and a gateway',
    async () => {
      const peerCa = `--peer-trusted-ca-file=${own.cert}`;
      const member = await start('node', [...pairs, '--client-cert-auth', peerCa]);
      const flags = [...pairs, '--client-cert-auth', peerCa, `--endpoints=${member.peerUrl}`];
      const { plainUrl, clientUrl } = await start('gateway', flags);
      expect(await acceptsForeign([clientUrl])).toEqual([true]);
      expect(await warnings(plainUrl)).toMatchObject([
        { what: expect.stringMatching(/^m verifies client/) },
        {
          what: expect.stringContaining(`the gateway at ${plainUrl} verifies client`),
          cure: expect.stringContaining('restart the gateway with --trusted-ca-file'),
        },
      ]);

      const page = await ConsolePage.open(plainUrl);
      await page.waitForText("m verifies client certificates against the host's certificate store");
      await page.waitForText(`The gateway at ${plainUrl} verifies client certificates`);
      await page.browser.evaluate(
        `document.querySelectorAll('details').forEach((d) => (d.open = true))`,
      );
      await page.waitForText('Restart the member with --trusted-ca-file');
      await page.waitForText('Restart the gateway with --trusted-ca-file');
      await page.close();
    },
  );
});
