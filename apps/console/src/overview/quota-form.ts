/** Converts between a quota and the fields of its form. An empty field means no limit. */
import { parseBytes } from '@conclave/base';
import { formatBinaryBytes } from '@conclave/diagnostics';
import { type QuotaLimits, QuotaPriority, QuotaSetRequest } from '@conclave/wire';

export interface QuotaForm {
  readonly bytes: string;
  readonly keys: string;
  readonly rate: string;
  readonly priority: QuotaPriority;
}

export function formOf({ maxBytes, maxKeys, writesPerSecond, priority }: QuotaLimits): QuotaForm {
  const rounded = formatBinaryBytes(maxBytes);
  const bytes = parseBytes(rounded) === maxBytes ? rounded : String(maxBytes || '');
  return { bytes, keys: String(maxKeys || ''), rate: String(writesPerSecond || ''), priority };
}

/**
 * Returns a request with only the settings that differ from `before`, so that a concurrent change to
 * another setting is kept. Returns an error message if a field is invalid.
 */
export function requestOf(before: QuotaLimits, form: QuotaForm): QuotaSetRequest | string {
  const [bytes, keys, rate] = [
    limitOf(form.bytes, parseSize),
    limitOf(form.keys, parseCount),
    limitOf(form.rate, parseCount),
  ];
  if (bytes === null) return 'The size limit must be a size such as 4096, 500 MB or 2 GiB.';
  if (keys === null) return 'The key limit must be a positive integer.';
  if (rate === null) return 'The write limit must be a positive integer.';
  const { priority } = form;
  return QuotaSetRequest.create({
    prefix: before.prefix,
    ...(bytes !== before.maxBytes && { maxBytes: bytes, clearMaxBytes: bytes === 0 }),
    ...(keys !== before.maxKeys && { maxKeys: keys, clearMaxKeys: keys === 0 }),
    ...(rate !== before.writesPerSecond && {
      writesPerSecond: rate,
      clearWritesPerSecond: rate === 0,
    }),
    ...(priority !== before.priority && {
      priority,
      clearPriority: priority === QuotaPriority.INHERIT,
    }),
  });
}

/** Returns 0 for no limit. A literal 0 is invalid, because it could also mean no writes. */
function limitOf(text: string, parse: (text: string) => number | null): number | null {
  return text.trim() === '' ? 0 : parse(text.trim()) || null;
}

function parseCount(text: string): number | null {
  return /^\d{1,15}$/.test(text) ? Number(text) : null;
}

/** Also accepts the decimal units in which the console shows sizes. A bare `M` remains ambiguous. */
function parseSize(text: string): number | null {
  const [, amount, prefix] = /^(\d+(?:\.\d+)?) ?([kKMGT])B$/.exec(text) ?? [];
  if (prefix === undefined) return parseBytes(text);
  const bytes = Math.round(Number(amount) * 1_000 ** ('KMGT'.indexOf(prefix.toUpperCase()) + 1));
  return Number.isSafeInteger(bytes) ? bytes : null;
}
