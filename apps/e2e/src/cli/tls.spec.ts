/**
 * Runs `conclavectl` against a server that requires client certificates. Covers the TLS flags,
 * their error messages, and authentication by common name.
 */
import { join } from 'node:path';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { TestCa, type Certificate } from '../testing/tls/certificates.js';
import type { CommandResult } from '../testing/process.js';
import { SecurePair, startEtcd, startNode } from '../testing/tls/secure-server.js';

const againstEach = sampledEach<[string, typeof startNode]>(
  describe,
  [['a Conclave member', startNode]],
  [['etcd', startEtcd]],
);

againstEach('against %s', (_name, start) => {
  let pair: SecurePair;
  let ann: Certificate;
  let root: Certificate;
  let outsider: Certificate;

  beforeAll(async () => {
    pair = await SecurePair.start(start, ({ authority }) => [
      '--client-cert-auth',
      '--trusted-ca-file',
      authority.cert,
    ]);
    ann = await pair.authority.sign('ann');
    root = await pair.authority.sign('root');
    const other = await TestCa.make(pair.directory, 'other');
    outsider = await other.sign('stranger');
  });
  afterAll(async () => {
    await pair?.stop();
  });

  const showing = ({ cert, key }: Certificate): string[] => ['--cert', cert, '--key', key];

  /** Runs both programs, and returns their common exit code. */
  async function code(args: readonly string[], variables = {}): Promise<number | null> {
    const [theirs, own] = await Promise.all([
      pair.etcdctl(args, '', variables),
      pair.conclavectl(args, '', variables),
    ]);
    expect({ args, code: own.code }).toEqual({ args, code: theirs.code });
    return own.code;
  }

  function refused(args: readonly string[], variables = {}): Promise<CommandResult> {
    return pair.conclavectl(['member', 'list', ...args], '', variables);
  }

  test('valid files are accepted from flags and from environment variables', async () => {
    expect(await code(['member', 'list', ...showing(ann)])).toBe(0);
    const variables = { ETCDCTL_CERT: ann.cert, ETCDCTL_KEY: ann.key };
    expect(await code(['member', 'list'], variables)).toBe(0);
  });

  test('a server is trusted if its CA is known, or if verification is skipped', async () => {
    const unknown = { ETCDCTL_CACERT: '' };
    expect(await code(['member', 'list', ...showing(ann)], unknown)).toBe(1);
    expect((await refused(showing(ann), unknown)).stderr).toMatch(
      /^Error: .*certificate.*\nHint: .* --cacert FILE\.\n$/,
    );
    expect(
      await code(['member', 'list', '--insecure-skip-tls-verify', ...showing(ann)], unknown),
    ).toBe(0);
  });

  test('a missing or untrusted client certificate is reported', async () => {
    expect(await code(['member', 'list'])).toBe(1);
    expect((await refused([])).stderr).toMatch(
      /^Error: .*\nHint: .* --cert FILE and --key FILE\.\n$/,
    );
    expect(await code(['member', 'list', ...showing(outsider)])).toBe(1);
    expect((await refused(showing(outsider))).stderr).toMatch(
      /certificate|unknown ca|closed|lost/i,
    );
  });

  test('http:// on a TLS port gets a hint, however the command reports errors', async () => {
    const flags = ['--endpoints', `http://${pair.endpoint}`];
    const hint = `\nHint: this endpoint requires TLS. Use https://${pair.endpoint},`;
    for (const line of ['get a', 'watch a', 'endpoint status']) {
      const { stderr } = await pair.conclavectl([...line.split(' '), ...flags]);
      expect([line, stderr]).toEqual([line, expect.stringContaining(hint)]);
    }
  });

  test('mismatched files are rejected before connecting', async () => {
    expect(await code(['member', 'list', '--cert', ann.cert])).toBe(128);
    expect(await code(['member', 'list', '--cert', ann.cert, '--key', root.key])).toBe(128);
    expect(await code(['member', 'list', '--cert', '/none', '--key', '/none'])).toBe(128);
  });

  test('with authentication enabled, the certificate identifies the user unless a password is given', async () => {
    for (const line of ['user add root:r', 'user add ann --no-password', 'auth enable']) {
      expect(await code([...line.split(' '), ...showing(root)])).toBe(0);
    }
    expect(await code(['user', 'list', ...showing(root)])).toBe(0);
    expect(await code(['user', 'get', 'ann', ...showing(ann)])).toBe(0);
    expect(await code(['user', 'list', ...showing(ann)])).toBe(1);
    expect(await code(['user', 'list', ...showing(ann), '--user', 'root:r'])).toBe(0);
    expect(await code(['user', 'list', ...showing(root), '--user', 'ann:x'])).toBe(2);
  });

  test('only an authorized user can save a backup', async () => {
    const file = join(pair.directory, 'backup');
    const save = ['snapshot', 'save', file, ...showing(ann)];
    const denied = await pair.conclavectl(save);
    expect({ code: denied.code, stderr: denied.stderr }).toEqual({
      code: 1,
      stderr: expect.stringContaining('permission denied') as string,
    });
    const saved = await pair.conclavectl([...save, '--user', 'root:r']);
    // Both etcd and Conclave end the stream with a checksum.
    expect(saved).toMatchObject({ code: 0 });
  });
});
