/** `quota set`, `quota list` and `quota remove`. */
import { equalBytes, escapeBytes } from '@conclave/base';
import { mergeQuotas, meterText } from '@conclave/diagnostics';
import { bytesFields, safeJson } from '@conclave/diff-export';
import { ClientError } from '@conclave/sdk';
import { QuotaLimits, QuotaService } from '@conclave/wire';
import { QUOTA_LIST, QUOTA_SET } from '../flags/flag-table.js';
import { isSerializable } from '../flags/parse-flags.js';
import { UsageError } from '../subcommand/errors.js';
import { type NativeContext, nativeCommand } from '../subcommand/native-command.js';
import { readPrefix, readSetRequest } from './quota-arguments.js';
import { limitsFields, limitsText, quotaFields, quotaLines } from './quota-output.js';
import { sendSetRequest } from './send-set-request.js';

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
