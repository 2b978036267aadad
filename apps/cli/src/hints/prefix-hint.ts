import { formatCount, prefixRangeEnd, escapeBytes } from '@conclave/base';
import { KvService } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';
import type { KeyRange } from '../keys/key-range.js';
import type { Output } from '../terminal/output.js';
import { printHint } from './print-hint.js';

/** Suggests `--prefix` if `range` is a single key that does not exist but is a prefix of other keys. */
export async function suggestPrefix(
  endpoints: Endpoints,
  { key, rangeEnd }: KeyRange,
  err: Output,
): Promise<void> {
  if (rangeEnd.length > 0) return;
  const request = { key, rangeEnd: prefixRangeEnd(key), limit: 1, keysOnly: true };
  // The user may have permission for the key but not for the prefix.
  const response = await endpoints.request(KvService.range, request).catch(() => null);
  const first = response?.kvs[0];
  if (response === null || first === undefined || first.key.length === key.length) return;
  const keys = formatCount(response.count, 'key');
  printHint(err, `${escapeBytes(key)} is not a key. Add --prefix to select the ${keys} under it.`);
}
