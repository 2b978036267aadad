/**
 * `--throwaway`: a member for an application's tests, on free loopback ports and with temporary data.
 *
 * It ignores the environment, whose variables may name the data, the peers or the backup of a real cluster.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConfigResult, type Environment, configError } from '@conclave/process';

const FLAG = '--throwaway';
/** The data is removed at the end, so it must not be in a directory of the user. */
const REFUSED_FLAGS = ['data-dir', 'wal-dir', 'config-file'];

export type Load<Config> = (args: readonly string[], env: Environment) => ConfigResult<Config>;

export function isThrowaway(args: readonly string[]): boolean {
  return args.includes(FLAG);
}

/** Other flags override the defaults. */
export async function throwawayLoader<Config>(load: Load<Config>): Promise<Load<Config>> {
  const [client, peer] = await freeUrls(2);
  return (args) => {
    const isGiven = (name: string): boolean =>
      args.some((arg) => RegExp(`^--?${name}(=|$)`).test(arg));
    const refused = REFUSED_FLAGS.find(isGiven);
    if (refused !== undefined)
      return configError(`${FLAG} removes its data, so it cannot be used with --${refused}`, 2);
    const clientUrls = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`];
    const defaults = [
      `--data-dir=${join(tmpdir(), `conclave-throwaway-${randomUUID()}`)}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      '--log-level=error',
      ...(isGiven('listen-client-urls') ? [] : clientUrls),
    ];
    return load([...defaults, ...args.filter((arg) => arg !== FLAG)], {});
  };
}

/** A member publishes its URLs before it listens, so it cannot use port 0. */
async function freeUrls(count: number): Promise<string[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const urls = servers.map((one) => `http://127.0.0.1:${(one.address() as AddressInfo).port}`);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return urls;
}
