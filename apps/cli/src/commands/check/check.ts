/**
 * `check perf` tests whether a cluster sustains a write load. `check datascale` measures the memory
 * that its data needs.
 */
import * as http from 'node:http';
import * as https from 'node:https';
import { encodeUtf8, prefixRangeEnd } from '@conclave/base';
import { httpDialOptions } from '@conclave/sockets';
import { KvService, MaintenanceService } from '@conclave/wire';
import type { ConnectionSettings } from '../../shared/connection/connection-settings.js';
import { goQuote } from '../../shared/print/go-format.js';
import {
  EXIT_BAD_FEATURE,
  EXIT_INVALID_INPUT,
  ExitError,
  failureText,
} from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  type EtcdctlContext,
  etcdctlCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import type { KeyRange } from '../../shared/subcommand/key-selection.js';
import { progressBar } from '../../shared/terminal/progress-bar.js';
import { CHECK_DATASCALE, CHECK_PERF } from './flags.js';
import { type LoadResult, PutLoad } from './load.js';

const SECONDS = 60;
const CLEANUP_TIMEOUT_MS = 30_000;
const SLOWEST_SECONDS = 0.5;
const DEVIATION_SECONDS = 0.1;

const LONG_NAMES: Readonly<Record<string, string>> = {
  small: 's',
  medium: 'm',
  large: 'l',
  xLarge: 'xl',
};
const CLIENTS = { s: 50, m: 200, l: 500, xl: 1_000 } as const;
const PUTS_PER_SECOND = { s: 150, m: 1_000, l: 8_000, xl: 15_000 } as const;
const PUTS = { s: 10_000, m: 100_000, l: 1_000_000, xl: 3_000_000 } as const;

interface CheckOptions {
  readonly model: 's' | 'm' | 'l' | 'xl';
  readonly prefix: string;
  readonly compacts: boolean;
  readonly defragments: boolean;
}

function readCheck({ flags }: CommandArguments): CheckOptions {
  const load = flags.text('load');
  const model = (['s', 'm', 'l', 'xl'] as const).find(
    (name) => name === (LONG_NAMES[load] ?? load),
  );
  if (model === undefined) throw new ExitError(`unknown load option ${load}`, EXIT_BAD_FEATURE);
  return {
    model,
    prefix: flags.text('prefix'),
    compacts: flags.bool('auto-compact'),
    defragments: flags.bool('auto-defrag'),
  };
}

export const perfCommand = etcdctlCommand<CheckOptions>({
  flags: CHECK_PERF,

  read: readCheck,
  run: async (options, context) => {
    const { model, prefix } = options;
    await requireEmptyPrefix(prefix, "'etcdctl del --prefix %s'", context);
    const rate = PUTS_PER_SECOND[model];
    const puts = { prefix: encodeUtf8(prefix), keyBytes: 256, valueBytes: 1_024 };
    const load = new PutLoad(context.connection, { ...puts, clients: CLIENTS[model], rate });
    const result = await runWithProgress(load, rate * SECONDS, SECONDS * 1_000, context);
    if (result === null) {
      await cleanUp({ ...options, compacts: false, defragments: false }, context);
      throw interrupted();
    }
    await cleanUp(options, context);
    return printVerdict(result, rate, context);
  },
});

/** An interrupted check must not exit with 0, which scripts would take for a pass. */
function interrupted(): ExitError {
  return new ExitError('interrupted before the check finished', 1);
}

/** Prints the verdict and returns the exit code. */
function printVerdict(result: LoadResult, rate: number, { out }: EtcdctlContext): number {
  const { perSecond, slowestSeconds, deviationSeconds, errors } = result;
  const writes = `${Math.trunc(perSecond) + 1} writes/s`;
  const isFast = perSecond / rate > 0.9;
  const isSteady = slowestSeconds <= SLOWEST_SECONDS;
  const isEven = deviationSeconds <= DEVIATION_SECONDS;
  const [slowest, deviation] = [`${slowestSeconds.toFixed(6)}s`, `${deviationSeconds.toFixed(6)}s`];
  printErrors(errors, out);
  out.line(isFast ? `PASS: Throughput is ${writes}` : `FAIL: Throughput too low: ${writes}`);
  out.line(
    isSteady
      ? `PASS: Slowest request took ${slowest}`
      : `Slowest request took too long: ${slowest}`,
  );
  out.line(isEven ? `PASS: Stddev is ${deviation}` : `Stddev too high: ${deviation}`);
  const isPassed = errors.size === 0 && isFast && isSteady && isEven;
  out.print(isPassed ? 'PASS' : 'FAIL');
  return isPassed ? 0 : 1;
}

export const datascaleCommand = etcdctlCommand<CheckOptions>({
  flags: CHECK_DATASCALE,

  read: readCheck,
  run: async (options, context) => {
    const { model, prefix } = options;
    const { out, connection } = context;
    await requireEmptyPrefix(prefix, 'etcdctl del --prefix %s', context);
    const before = await residentBytes(connection);
    const [total, clients] = [PUTS[model], CLIENTS[model]];
    out.print(
      `Start data scale check for work load [${total} key-value pairs, 1024 bytes per key-value, ` +
        `${clients} concurrent clients].`,
    );
    const puts = { prefix: encodeUtf8(prefix), keyBytes: 512, valueBytes: 512 };
    const load = new PutLoad(connection, { ...puts, clients, rate: Infinity });
    const result = await runWithProgress(load, total, null, context);
    const after = result === null ? 0 : await residentBytes(connection);
    await cleanUp(options, context);
    if (result === null) throw interrupted();
    if (result.errors.size > 0) {
      printErrors(result.errors, out);
      out.flush();
      return 1;
    }
    const used = ((after - before) / (1024 * 1024)).toFixed(2);
    out.print(`PASS: Approximate system memory used : ${used} MB.`);
    return 0;
  },
});

function printErrors(errors: LoadResult['errors'], out: EtcdctlContext['out']): void {
  if (errors.size === 0) return;
  out.line('FAIL: too many errors');
  for (const [text, times] of errors) out.line(`FAIL: ERROR(${text}) -> ${times}`);
}

function keysOf(prefix: string): KeyRange {
  const key = encodeUtf8(prefix);
  return { key, rangeEnd: prefixRangeEnd(key) };
}

/**
 * Throws if the prefix has keys. `advice` is etcdctl's wording, which differs between the two
 * checks.
 */
async function requireEmptyPrefix(
  prefix: string,
  advice: string,
  { endpoints }: EtcdctlContext,
): Promise<void> {
  const { kvs } = await endpoints.request(KvService.range, { ...keysOf(prefix), limit: 1 });
  if (kvs.length === 0) return;
  const remedy = advice.replace('%s', prefix);
  const text = `prefix ${goQuote(prefix)} has keys. Delete with ${remedy} first`;
  throw new ExitError(text, EXIT_INVALID_INPUT);
}

/**
 * Runs the load with a progress bar. Returns null if interrupted; the keys still need to be
 * deleted.
 */
async function runWithProgress(
  load: PutLoad,
  total: number,
  forMs: number | null,
  { err }: EtcdctlContext,
): Promise<LoadResult | null> {
  const bar = progressBar('puts', err, String);
  const stop = new AbortController();
  let isInterrupted = false;
  const interrupt = (): void => {
    isInterrupted = true;
    stop.abort();
  };
  process.once('SIGINT', interrupt);
  const drawing = setInterval(() => bar.show(load.done, total), 200);
  const ending = forMs === null ? null : setTimeout(() => stop.abort(), forMs);
  try {
    const result = await load.run(total, stop.signal);
    return isInterrupted ? null : result;
  } finally {
    clearInterval(drawing);
    if (ending !== null) clearTimeout(ending);
    process.off('SIGINT', interrupt);
    bar.end();
  }
}

async function cleanUp(options: CheckOptions, { endpoints, out }: EtcdctlContext): Promise<void> {
  const timeout = { timeoutMs: CLEANUP_TIMEOUT_MS };
  let revision = 0;
  try {
    const response = await endpoints.request(
      KvService.deleteRange,
      keysOf(options.prefix),
      timeout,
    );
    revision = response.header?.revision ?? 0;
  } catch (error) {
    return out.print(`FAIL: Cleanup failed during key deletion: ERROR(${failureText(error)})`);
  }
  if (options.compacts) {
    out.print(`Compacting with revision ${revision}`);
    await endpoints.request(KvService.compact, { revision, physical: true }, timeout);
    out.print(`Compacted with revision ${revision}`);
  }
  if (!options.defragments) return;
  for (const url of endpoints.urls) {
    const name = goQuote(url.replace(/^https?:\/\//, ''));
    out.print(`Defragmenting ${name}`);
    await endpoints.requestAt(url, MaintenanceService.defragment, {}, timeout);
    out.print(`Defragmented ${name}`);
  }
}

// Reads a server's resident memory from its metrics.

const METRIC = 'process_resident_memory_bytes';
const BODY_BYTES_MAX = 16 * 1024 * 1024;

/** Queries the first endpoint. */
export async function residentBytes({
  endpoints,
  tls,
  dialTimeoutMs,
}: ConnectionSettings): Promise<number> {
  const url = new URL('/metrics', endpoints[0]);
  const body = await new Promise<string>((resolve, reject) => {
    const onResponse = (response: http.IncomingMessage): void => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        text += chunk;
        if (text.length > BODY_BYTES_MAX)
          response.destroy(new Error('the response exceeds 16 MiB'));
      });
      response.on('error', reject).on('end', () => resolve(text));
    };
    const options = { timeout: dialTimeoutMs };
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const request =
      url.protocol === 'https:'
        ? https.get(
            url,
            { ...options, ...httpDialOptions(url, tls?.dialOptions(host)) },
            onResponse,
          )
        : http.get(url, options, onResponse);
    request.on('timeout', () => request.destroy(new Error('request timed out')));
    request.on('error', reject);
  }).catch((error: Error) => {
    throw new ExitError(`could not read ${url.href}: ${error.message}`, 1);
  });
  const value = Number(new RegExp(`^${METRIC}(?:\\{.*\\})? (\\S+)`, 'm').exec(body)?.[1]);
  if (value > 0) return value;
  throw new ExitError(`${url.href} does not report ${METRIC}`, 1);
}
