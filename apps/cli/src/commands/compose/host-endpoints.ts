/** Lets `conclavectl` on one of three hosts reach the members on all hosts that `.env` lists. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { splitDiscoveryUrls } from '@conclave/process';
import type { CommandCall, Environment } from '../../shared/command.js';
import {
  type ConnectionSettings,
  readConnection,
} from '../../shared/connection/connection-settings.js';
import { CONNECTION } from '../../shared/flags/flag-table.js';
import { readFlags } from '../../shared/flags/parse-flags.js';
import { orUsageError } from '../../shared/subcommand/errors.js';
import { filesOf } from '../certs/certificate-directory.js';
import { httpGet } from '../doctor/inspect-member.js';

export const LOCAL_MEMBER = 'https://localhost:2378';
/** These report on or change the member at the endpoint, so another member is no substitute. */
const MEMBER_COMMANDS = ['endpoint', 'defrag'];

export function listedHosts(environment: Environment): string[] {
  return splitDiscoveryUrls(environment['CONCLAVE_DISCOVERY'] ?? '')
    .filter((url) => URL.canParse(url))
    .map((url) => new URL(url).hostname);
}

function hostConnection(environment: Environment): ConnectionSettings | string {
  const urls = [LOCAL_MEMBER, ...listedHosts(environment).map((host) => `https://${host}:2378`)];
  const flags = orUsageError(readFlags([`--endpoints=${urls.join()}`], CONNECTION));
  return readConnection(flags, environment);
}

/** A command keeps a single endpoint, because some accept no more, and others print a line for each. */
export async function withHostDefaults(call: CommandCall): Promise<CommandCall> {
  const { environment, path, args } = call;
  const has = (flag: string): boolean => args.some((arg) => RegExp(`^--?${flag}(=|$)`).test(arg));
  const isForMember = MEMBER_COMMANDS.includes(path[0] ?? '') && !has('cluster');
  if (environment['CONCLAVECTL_ENDPOINTS'] !== LOCAL_MEMBER || has('endpoints') || isForMember)
    return call;
  const connection = hostConnection(environment);
  if (typeof connection === 'string') return call;
  const healthy = async (url: string): Promise<string> => {
    if ((await httpGet(`${url}/health`, connection))?.status === 200) return url;
    throw new Error('unhealthy');
  };
  const others = connection.endpoints.slice(1);
  const found = await healthy(LOCAL_MEMBER)
    .catch(() => Promise.any(others.map(healthy)))
    .catch(() => null);
  if (found !== null && found !== LOCAL_MEMBER) {
    call.err.print(`Warning: this host's member is not healthy; using ${found}`);
  }
  const isDoctor = path[0] === 'doctor';
  const endpoints = found ?? ((isDoctor && others.join()) || LOCAL_MEMBER);
  const defaults = isDoctor ? Object.entries(peerFlags(environment, found === null)) : [];
  return {
    ...call,
    args: [
      ...defaults.flatMap(([flag, value]) => (has(flag) ? [] : `--${flag}=${value}`)),
      ...args,
    ],
    environment: { ...environment, CONCLAVECTL_ENDPOINTS: endpoints },
  };
}

/** A member that waits opens only its peer port, which does not admit root's certificate. */
function peerFlags(environment: Environment, needsUrls: boolean): Record<string, string> {
  const { certFile, keyFile } = filesOf(dirname(environment['CONCLAVECTL_CACERT'] ?? ''), 'member');
  const urls = listedHosts(environment).map((host) => `https://${host}:2380`);
  return {
    ...(existsSync(keyFile) && { 'peer-cert': certFile, 'peer-key': keyFile }),
    ...(needsUrls && { 'peer-urls': urls.join() }),
  };
}
