/** `quota set`, `quota list` and `quota remove`. */
import { equalBytes, escapeBytes, parseBytes } from '@conclave/base';
import {
  type PrefixQuota,
  formatBinaryBytes,
  mergeQuotas,
  meterText,
  plural,
  priorityName,
  quotaWarnings,
} from '@conclave/diagnostics';
import { bytesFields, safeJson } from '@conclave/diff-export';
import { ClientError } from '@conclave/sdk';
import { retry } from '@conclave/sdk/transient';
import {
  QUOTA_PREFIX_BYTES_MAX,
  QuotaLimits,
  QuotaPriority,
  QuotaService,
  type QuotaSetRequest,
  type QuotaSetResponse,
} from '@conclave/wire';
import { type Endpoints, hasCode } from '../../shared/connection/endpoints.js';
import { type Flags, argumentBytes, isSerializable } from '../../shared/flags/parse-flags.js';
import { columnLines, tableLines } from '../../shared/print/table.js';
import { UsageError } from '../../shared/subcommand/errors.js';
import { type NativeContext, nativeCommand } from '../../shared/subcommand/native-command.js';
import { QUOTA_LIST, QUOTA_SET } from './flags.js';

/** `set` and `remove` print their simple output for `table`, which may be set in the environment. */
const OPTIONS = { formats: ['simple', 'json', 'table'] };

export const quotaSetCommand = nativeCommand(QUOTA_SET, setQuota, OPTIONS);
export const quotaListCommand = nativeCommand(QUOTA_LIST, listQuotas, OPTIONS);
export const quotaRemoveCommand = nativeCommand([], removeQuota, OPTIONS);

async function setQuota(context: NativeContext): Promise<void> {
  const { flags, endpoints, isJson, out } = context;
  const request = readSetRequest(flags);
  const response = await sendSetRequest(endpoints, request).catch(explainUnimplemented);
  const limits = response.limits ?? QuotaLimits.create();
  const text = `Quota for prefix "${escapeBytes(request.prefix)}" set: ${limitsText(limits)}`;
  out.print(isJson ? safeJson(limitsFields(limits)) : text);
  await warnIfExceeded(context, request.prefix);
}

/** The quota is already set, so a failure of this request is not an error. */
async function warnIfExceeded(
  { endpoints, err }: NativeContext,
  prefix: Uint8Array,
): Promise<void> {
  const response = await endpoints.request(QuotaService.list, {}).catch(() => null);
  if (response === null) return;
  const quota = mergeQuotas([response]).find(({ limits }) => equalBytes(limits.prefix, prefix));
  for (const meter of quota === undefined ? [] : [quota.bytes, quota.keys]) {
    if (meter.limit === 0 || meter.used <= meter.limit) continue;
    err.print(
      `Warning: the prefix already exceeds --${meter.unit}: ${meterText(meter)}; writes that would grow it are rejected`,
    );
  }
}

async function listQuotas({ flags, endpoints, format, out, err }: NativeContext): Promise<void> {
  const [word] = flags.words;
  if (word !== undefined) throw new UsageError(`unexpected argument: ${word}`);
  const request = { serializable: isSerializable(flags) };
  const response = await endpoints.request(QuotaService.list, request).catch(explainUnimplemented);
  const quotas = mergeQuotas([response]);
  if (format === 'json') return out.print(safeJson({ quotas: quotas.map(quotaFields) }));
  for (const line of quotaLines(quotas, format === 'table')) out.print(line);
  if (quotas.length === 0) err.print('No quotas are set');
}

async function removeQuota({ flags, endpoints, isJson, out }: NativeContext): Promise<void> {
  const prefix = readPrefix(flags);
  await endpoints.request(QuotaService.remove, { prefix }).catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.code !== 'not-found') explainUnimplemented(error);
    throw new Error(
      `no quota is set for prefix "${escapeBytes(prefix)}"; run "conclavectl quota list" to see the exact prefixes`,
    );
  });
  const text = `Quota for prefix "${escapeBytes(prefix)}" removed`;
  out.print(isJson ? safeJson(bytesFields('prefix', prefix)) : text);
}

function explainUnimplemented(error: unknown): never {
  if (!(error instanceof ClientError) || error.code !== 'unimplemented') throw error;
  throw new Error(
    `${error.endpoint ?? 'the endpoint'} does not support quotas by prefix; ` +
      'they require Conclave instead of etcd, with every member and gateway upgraded',
  );
}

const RETRY_MS = 2_500;
const PAUSE_MS = 500;

/**
 * Retries a failed precondition briefly. A new or just upgraded cluster reports ready about a second
 * before it enables quotas, and provisioning scripts set them at that moment.
 */
export async function sendSetRequest(
  endpoints: Endpoints,
  request: QuotaSetRequest,
): Promise<QuotaSetResponse> {
  const send = () => endpoints.request(QuotaService.set, request);
  // A member may hold a request while it waits for the same event, so the limit is a time.
  const deadlineMs = performance.now() + RETRY_MS;
  return retry(send, PAUSE_MS, (error) => {
    return hasCode(error, 'failed-precondition') && performance.now() < deadlineMs;
  });
}

// Parses the arguments of the quota subcommands. Throws a `UsageError` if they are invalid.

const PRIORITIES = new Map<string, QuotaPriority>([
  ['high', QuotaPriority.HIGH],
  ['normal', QuotaPriority.NORMAL],
  ['low', QuotaPriority.LOW],
  ['none', QuotaPriority.INHERIT],
]);

export function readPrefix({ words }: Flags): Uint8Array {
  const [prefix, more] = argumentBytes(words);
  if (prefix === undefined || more !== undefined) {
    throw new UsageError(`expected one PREFIX argument, got ${words.length}`);
  }
  if (prefix.length === 0) {
    throw new UsageError(
      'PREFIX must not be empty; --quota-backend-bytes limits the whole database',
    );
  }
  if (prefix.length > QUOTA_PREFIX_BYTES_MAX) {
    throw new UsageError(
      `PREFIX must be at most ${QUOTA_PREFIX_BYTES_MAX} bytes, got ${prefix.length}`,
    );
  }
  return prefix;
}

export function readSetRequest(flags: Flags): QuotaSetRequest {
  const prefix = readPrefix(flags);
  const bytes = readLimit(flags, 'bytes');
  const keys = readLimit(flags, 'keys');
  const rate = readLimit(flags, 'writes-per-second');
  const priority = readPriority(flags);
  return {
    prefix,
    maxBytes: bytes ?? 0,
    maxKeys: keys ?? 0,
    writesPerSecond: rate ?? 0,
    priority: priority ?? QuotaPriority.INHERIT,
    clearMaxBytes: bytes === 0,
    clearMaxKeys: keys === 0,
    clearWritesPerSecond: rate === 0,
    clearPriority: priority === QuotaPriority.INHERIT,
  };
}

/**
 * Returns null if the flag is omitted, and 0 for `none`. A literal 0 is rejected, because it could
 * mean either no limit or no writes.
 */
function readLimit(flags: Flags, name: 'bytes' | 'keys' | 'writes-per-second'): number | null {
  const text = flags.all(name).at(-1);
  if (text === undefined) return null;
  if (text === 'none') return 0;
  const limit = name === 'bytes' ? parseBytes(text) : /^\d{1,15}$/.test(text) ? Number(text) : null;
  if (limit !== null && limit > 0) return limit;
  const expected = name === 'bytes' ? 'a size such as 4096, 512MiB or 2GiB' : 'a positive integer';
  throw new UsageError(
    `--${name} must be ${expected}, or none to remove the limit, got ${JSON.stringify(text)}`,
  );
}

function readPriority(flags: Flags): QuotaPriority | null {
  const text = flags.all('priority').at(-1);
  if (text === undefined) return null;
  const priority = PRIORITIES.get(text);
  if (priority !== undefined) return priority;
  throw new UsageError(`--priority must be high, normal, low or none, got ${JSON.stringify(text)}`);
}

// The output of the quota subcommands.

const HEADERS = ['PREFIX', 'BYTES', 'KEYS', 'MAX WRITES/S', 'PRIORITY', 'HISTORY', 'STATUS'];

export function limitsText({ maxBytes, maxKeys, writesPerSecond, priority }: QuotaLimits): string {
  const name = priorityName(priority);
  const settings = [
    maxBytes > 0 && formatBinaryBytes(maxBytes),
    maxKeys > 0 && plural(maxKeys, 'key'),
    writesPerSecond > 0 && `${plural(writesPerSecond, 'write')} per second`,
    name !== null && `${name} priority`,
  ];
  return settings.filter(Boolean).join(', ') || 'no limits';
}

/** A setting that is not set is null. */
export function limitsFields(limits: QuotaLimits): Record<string, unknown> {
  return {
    ...bytesFields('prefix', limits.prefix),
    max_bytes: limits.maxBytes || null,
    max_keys: limits.maxKeys || null,
    writes_per_second: limits.writesPerSecond || null,
    priority: priorityName(limits.priority),
  };
}

export function quotaFields(quota: PrefixQuota): Record<string, unknown> {
  return {
    ...limitsFields(quota.limits),
    used_bytes: quota.bytes.used,
    used_keys: quota.keys.used,
    history_bytes: quota.historyBytes,
    warnings: quotaWarnings(quota),
  };
}

/** Returns aligned columns, with borders if `isTable` is set. */
export function quotaLines(quotas: readonly PrefixQuota[], isTable: boolean): readonly string[] {
  const rows = quotas.map((quota) => [
    escapeBytes(quota.limits.prefix),
    meterText(quota.bytes),
    meterText(quota.keys),
    String(quota.limits.writesPerSecond || '-'),
    priorityName(quota.limits.priority) ?? '-',
    formatBinaryBytes(quota.historyBytes),
    quotaWarnings(quota).join(', ') || 'ok',
  ]);
  if (isTable) return tableLines(HEADERS, rows);
  if (rows.length === 0) return [];
  return columnLines([HEADERS, ...rows]);
}
