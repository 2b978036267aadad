/**
 * A server started with the flags from `conclavectl certs revoke` rejects revoked certificates, and
 * reloads the list without a restart. etcd does the same.
 */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type CommandResult, TestProcess, bundle, run, runApp, until } from '../testing/process.js';

const certs = (...args: string[]): Promise<CommandResult> => runApp('cli', ['certs', ...args]);

/** Extracts a server's flags from the output of `certs`. */
function flagsIn({ stdout }: CommandResult): string[] {
  const from = stdout.slice(stdout.indexOf('conclave-node'));
  return from
    .slice(0, from.indexOf('conclave-gateway'))
    .split(/\s+/)
    .filter((word) => word.startsWith('--'));
}

test.each([
  ['a member', process.execPath, [bundle('node')]],
  ['a stock etcd', 'etcd', []],
])(
  '%s rejects a revoked certificate, and reloads the revocation list',
  async (_, command, first) => {
    const directory = mkdtempSync(join(tmpdir(), 'conclave-revoked-'));
    const [made, kept] = [join(directory, 'certs'), join(directory, 'kept')];
    const [client, peer] = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`);
    const secured = await certs('init', made, '--hosts', 'localhost', '--users', 'ann,bob,eve');
    cpSync(made, kept, { recursive: true });
    const revoked = await certs('revoke', '--list-only', made, 'eve');
    expect(revoked).toMatchObject({ code: 0, stderr: '' });
    const place = {
      name: 'a',
      dataDir: join(directory, 'a'),
      clientUrl: `${client}`,
      peerUrl: `${peer}`,
    };
    const flags = [...flagsIn(secured), ...flagsIn(revoked), '--initial-cluster', `a=${peer}`];
    const server = new TestProcess(command, [...first, ...memberAddressFlags(place), ...flags]);
    const isServed = async (user: string, timeout: string): Promise<boolean> => {
      const files = [
        '--cert',
        join(kept, `user-${user}.crt`),
        '--key',
        join(kept, `user-${user}.key`),
      ];
      const trust = ['--cacert', join(kept, 'ca.crt'), '--endpoints', `${client}`];
      const timeouts = [`--command-timeout=${timeout}`, `--dial-timeout=${timeout}`];
      const asked = ['get', 'a', ...timeouts, ...files, ...trust];
      return (await run('etcdctl', asked, { env: { ETCDCTL_API: '3' } })).code === 0;
    };
    // etcdctl retries a rejected handshake until its timeout, so only that check uses a short one.
    const isAccepted = (user: string): Promise<boolean> => isServed(user, '15s');
    const isRejected = async (user: string): Promise<boolean> => !(await isServed(user, '2s'));
    try {
      await until('it serves', () => isAccepted('bob'));
      expect([await isRejected('eve'), await isAccepted('ann')]).toEqual([true, true]);
      expect(await certs('revoke', '--list-only', made, 'ann')).toMatchObject({
        code: 0,
        stderr: '',
      });
      await until('ann is refused', () => isRejected('ann'));
      expect([await isRejected('eve'), await isAccepted('bob')]).toEqual([true, true]);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${server.output.slice(-2_000)}`, {
        cause: error,
      });
    } finally {
      await server.stop();
      rmSync(directory, { recursive: true, force: true });
    }
  },
);
