/**
 * `check perf` tests whether a cluster sustains a write load. `check datascale` measures the memory
 * that its data needs.
 */
import { encodeUtf8, prefixRangeEnd } from '@conclave/base';
import { KvService, MaintenanceService } from '@conclave/wire';
import {
  EXIT_BAD_FEATURE,
  EXIT_INVALID_INPUT,
  ExitFault,
  failureText,
} from '../subcommand/errors.js';
import { CHECK_DATASCALE, CHECK_PERF } from '../flags/flag-table.js';
import type { KeyRange } from '../keys/key-range.js';
import { goQuote } from '../print/go-quote.js';
import { progressBar } from '../terminal/progress-bar.js';
import { type Line, type Place, etcdctlCommand } from '../subcommand/etcdctl-command.js';
import { Load, type LoadResult } from './load.js';
import { residentBytes } from './resident-bytes.js';

const SECONDS = 60;
const CLEANING_MS = 30_000;
const SLOWEST_SECONDS = 0.5;
const DEVIATION_SECONDS = 0.1;

const ALIASES: Readonly<Record<string, 's' | 'm' | 'l' | 'xl'>> = {
  ...{ s: 's', small: 's', m: 'm', medium: 'm', l: 'l', large: 'l', xl: 'xl', xLarge: 'xl' },
};
const CLIENTS = { s: 50, m: 200, l: 500, xl: 1_000 } as const;
const PUTS_PER_SECOND = { s: 150, m: 1_000, l: 8_000, xl: 15_000 } as const;
const PUTS = { s: 10_000, m: 100_000, l: 1_000_000, xl: 3_000_000 } as const;

interface CheckAsked {
  readonly model: 's' | 'm' | 'l' | 'xl';
  readonly prefix: string;
  readonly compacts: boolean;
  readonly defragments: boolean;
}

function readCheck({ flags }: Line): CheckAsked {
  const load = flags.text('load');
  const model = ALIASES[load];
  if (model === undefined) throw new ExitFault(`unknown load option ${load}`, EXIT_BAD_FEATURE);
  return {
    model,
    prefix: flags.text('prefix'),
    compacts: flags.bool('auto-compact'),
    defragments: flags.bool('auto-defrag'),
  };
}

export const perfVerb = etcdctlCommand<CheckAsked>({
  flags: CHECK_PERF,
  answer: null,
  read: readCheck,
  run: async (asked, place) => {
    const { model, prefix } = asked;
    await wantEmpty(prefix, "'etcdctl del --prefix %s'", place);
    const rate = PUTS_PER_SECOND[model];
    const sizes = { keyBytes: 256, valueBytes: 1_024 };
    const load = new Load(place.connection, {
      ...{ prefix: encodeUtf8(prefix), clients: CLIENTS[model], rate, ...sizes },
    });
    const result = await watched(load, rate * SECONDS, SECONDS * 1_000, place);
    if (result === null) {
      await cleanUp({ ...asked, compacts: false, defragments: false }, place);
      throw interrupted();
    }
    await cleanUp(asked, place);
    return judge(result, rate, place);
  },
});

/** An interrupted check must not exit with 0, which scripts would take for a pass. */
function interrupted(): ExitFault {
  return new ExitFault('interrupted before the check finished', 1);
}

/** Prints the verdict and returns the exit code. */
function judge(result: LoadResult, rate: number, { out }: Place): number {
  const { perSecond, slowestSeconds, deviationSeconds, faults } = result;
  const writes = `${Math.trunc(perSecond) + 1} writes/s`;
  const isFast = perSecond / rate > 0.9;
  const isSteady = slowestSeconds <= SLOWEST_SECONDS;
  const isEven = deviationSeconds <= DEVIATION_SECONDS;
  const [slowest, deviation] = [`${slowestSeconds.toFixed(6)}s`, `${deviationSeconds.toFixed(6)}s`];
  tellFaults(faults, out);
  out.line(isFast ? `PASS: Throughput is ${writes}` : `FAIL: Throughput too low: ${writes}`);
  out.line(
    isSteady
      ? `PASS: Slowest request took ${slowest}`
      : `Slowest request took too long: ${slowest}`,
  );
  out.line(isEven ? `PASS: Stddev is ${deviation}` : `Stddev too high: ${deviation}`);
  const isPassed = faults.size === 0 && isFast && isSteady && isEven;
  out.print(isPassed ? 'PASS' : 'FAIL');
  return isPassed ? 0 : 1;
}

export const datascaleVerb = etcdctlCommand<CheckAsked>({
  flags: CHECK_DATASCALE,
  answer: null,
  read: readCheck,
  run: async (asked, place) => {
    const { model, prefix } = asked;
    const { out, connection } = place;
    await wantEmpty(prefix, 'etcdctl del --prefix %s', place);
    const before = await residentBytes(connection);
    const [total, clients] = [PUTS[model], CLIENTS[model]];
    out.print(
      `Start data scale check for work load [${total} key-value pairs, 1024 bytes per key-value, ` +
        `${clients} concurrent clients].`,
    );
    const sizes = { keyBytes: 512, valueBytes: 512 };
    const load = new Load(connection, {
      ...{ prefix: encodeUtf8(prefix), clients, rate: Infinity, ...sizes },
    });
    const result = await watched(load, total, null, place);
    const after = result === null ? 0 : await residentBytes(connection);
    await cleanUp(asked, place);
    if (result === null) throw interrupted();
    if (result.faults.size > 0) {
      tellFaults(result.faults, out);
      out.flush();
      return 1;
    }
    const used = ((after - before) / (1024 * 1024)).toFixed(2);
    out.print(`PASS: Approximate system memory used : ${used} MB.`);
    return 0;
  },
});

function tellFaults(faults: LoadResult['faults'], out: Place['out']): void {
  if (faults.size === 0) return;
  out.line('FAIL: too many errors');
  for (const [text, times] of faults) out.line(`FAIL: ERROR(${text}) -> ${times}`);
}

function keysOf(prefix: string): KeyRange {
  const key = encodeUtf8(prefix);
  return { key, rangeEnd: prefixRangeEnd(key) };
}

/**
 * Throws if the prefix has keys. `advice` is etcdctl's wording, which differs between the two
 * checks.
 */
async function wantEmpty(prefix: string, advice: string, { endpoints }: Place): Promise<void> {
  const { kvs } = await endpoints.ask(KvService.range, { ...keysOf(prefix), limit: 1 });
  if (kvs.length === 0) return;
  const remedy = advice.replace('%s', prefix);
  const text = `prefix ${goQuote(prefix)} has keys. Delete with ${remedy} first`;
  throw new ExitFault(text, EXIT_INVALID_INPUT);
}

/**
 * Runs the load with a progress bar. Returns null if interrupted; the keys still need to be
 * deleted.
 */
async function watched(
  load: Load,
  total: number,
  forMs: number | null,
  { err }: Place,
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

async function cleanUp(asked: CheckAsked, { endpoints, out }: Place): Promise<void> {
  const options = { timeoutMs: CLEANING_MS };
  let revision = 0;
  try {
    const answer = await endpoints.ask(KvService.deleteRange, keysOf(asked.prefix), options);
    revision = answer.header?.revision ?? 0;
  } catch (error) {
    return out.print(`FAIL: Cleanup failed during key deletion: ERROR(${failureText(error)})`);
  }
  if (asked.compacts) {
    out.print(`Compacting with revision ${revision}`);
    await endpoints.ask(KvService.compact, { revision, physical: true }, options);
    out.print(`Compacted with revision ${revision}`);
  }
  if (!asked.defragments) return;
  for (const url of endpoints.urls) {
    const name = goQuote(url.replace(/^https?:\/\//, ''));
    out.print(`Defragmenting ${name}`);
    await endpoints.askAt(url, MaintenanceService.defragment, {}, options);
    out.print(`Defragmented ${name}`);
  }
}
