/**
 * `--discovery-srv DOMAIN`: looks up the SRV records of `_etcd-client-ssl._tcp` and
 * `_etcd-client._tcp`, and adds them to the command line as `--endpoints`.
 */
import { resolveSrv } from '@conclave/sockets';
import type { CommandRunner, Environment } from '../command.js';
import { CONNECTION } from '../flags/flag-table.js';
import { readEtcdctlFlags } from '../flags/parse-flags.js';
import { ExitError, withEtcdctlErrors } from '../subcommand/errors.js';
import type { Output } from '../terminal/output.js';
import { settingOf } from './connection-settings.js';

export interface SrvRecord {
  readonly name: string;
  readonly port: number;
}

/** Rejects if there are no records. */
export type ResolveSrv = (name: string) => Promise<readonly SrvRecord[]>;

const RECORDS_MAX = 64;
const NAMES = ['discovery-srv', 'discovery-srv-name', 'insecure-discovery'] as const;

const resolveWithDns: ResolveSrv = (name) => resolveSrv(name, { timeout: 2_000, tries: 2 });

/** Wraps a subcommand so that it uses the discovered endpoints. */
export function withDiscovery(run: CommandRunner): CommandRunner {
  return withEtcdctlErrors(async (call) => {
    return run({ ...call, args: await withDiscovered(call.args, call.environment, call.err) });
  });
}

/** Returns `args` unchanged if no domain is set. Rejects if the domain has no usable records. */
export async function withDiscovered(
  args: readonly string[],
  environment: Environment,
  err: Output,
  resolve = resolveWithDns,
): Promise<readonly string[]> {
  const flags = flagsOf(args);
  const [domain, serviceName, isPlain] = NAMES.map((name) => settingOf(flags, environment, name));
  if (domain === '') return args;
  const suffix = serviceName === '' ? '' : `-${serviceName}`;
  const found: string[] = [];
  const errors: string[] = [];
  for (const [service, scheme] of [
    [`etcd-client-ssl${suffix}`, 'https'],
    [`etcd-client${suffix}`, 'http'],
  ]) {
    try {
      const records = await resolve(`_${service}._tcp.${domain}`);
      for (const { name, port } of records.slice(0, RECORDS_MAX)) {
        const url = `${scheme}://${name.replace(/\.$/, '')}:${port}`;
        if (scheme === 'https' || isPlain === 'true') found.push(url);
        else err.line(`ignoring discovered insecure endpoint "${url}"`);
      }
    } catch (error) {
      errors.push(`error querying DNS SRV records for _${service} ${(error as Error).message}`);
    }
  }
  err.flush();
  if (found.length === 0)
    throw new ExitError(errors.join('; ') || 'no endpoints found in the SRV records', 1);
  const end = args.indexOf('--');
  const at = end < 0 ? args.length : end;
  return [...args.slice(0, at), `--endpoints=${found.join(',')}`, ...args.slice(at)];
}

/** Parses only the discovery flags, and ignores all other arguments. */
function flagsOf(args: readonly string[]): ReturnType<typeof readEtcdctlFlags> {
  const own = CONNECTION.filter(({ name }) => NAMES.some((known) => known === name));
  const end = args.indexOf('--');
  const selected = (end < 0 ? args : args.slice(0, end)).flatMap((arg, at, all) => {
    const name = /^--?([a-z][a-z-]*)/.exec(arg)?.[1] ?? '';
    const flag = own.find((one) => one.name === name || one.short === name);
    if (flag === undefined) return [];
    return arg.includes('=') || flag.value === '' ? [arg] : [arg, all[at + 1] ?? ''];
  });
  return readEtcdctlFlags(selected, own);
}
