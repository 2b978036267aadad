/**
 * `get`: prints a key or a range.
 *
 * A glob pattern is sent as metadata, so that the member returns only matching keys. The response
 * is filtered again, because etcd ignores the pattern and returns the whole range.
 */
import {
  EMPTY_METADATA,
  ExtensionMetadata,
  type Metadata,
  Status,
  toByteString,
} from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { KvService, RangeRequest, RangeResponse, SortOrder, SortTarget } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { isSerializable, numberOf } from '../../shared/flags/parse-flags.js';
import { ArgumentError, EXIT_BAD_FEATURE, ExitError } from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  type EtcdctlContext,
  etcdctlCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import { type KeySelection, readKeys } from '../../shared/subcommand/key-selection.js';
import { printHint } from '../../shared/terminal/output.js';
import { GET_COMMAND } from './flags.js';

interface GetOptions {
  readonly keys: KeySelection;
  readonly request: RangeRequest;
  readonly valuesOnly: boolean;
  readonly streams: boolean;
  readonly decodes: boolean;
  readonly showSecrets: boolean;
}

const ORDERS: Readonly<Record<string, SortOrder>> = {
  '': SortOrder.NONE,
  ASCEND: SortOrder.ASCEND,
  DESCEND: SortOrder.DESCEND,
};
const TARGETS: Readonly<Record<string, SortTarget>> = {
  '': SortTarget.KEY,
  CREATE: SortTarget.CREATE,
  KEY: SortTarget.KEY,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
  VERSION: SortTarget.VERSION,
};

export const getCommand = etcdctlCommand<GetOptions>({
  flags: GET_COMMAND,
  responseType: RangeResponse,
  read: (line) => {
    const keys = readKeys(line);
    return {
      keys,
      request: readRange(line, keys),
      valuesOnly: line.flags.bool('print-value-only'),
      streams: line.flags.bool('stream'),
      decodes: line.flags.bool('decode'),
      showSecrets: line.flags.bool('show-secrets'),
    };
  },
  run: async (options, context) => {
    const { request, keys, valuesOnly } = options;
    const { format } = context.printer;
    if (request.countOnly && format !== 'fields') {
      throw new ArgumentError('--count-only is only for `--write-out=fields`');
    }
    if (valuesOnly && format !== 'simple') {
      throw new ArgumentError('print-value-only is only for `--write-out=simple`');
    }
    if (options.decodes && (format !== 'simple' || context.printer.hex)) {
      throw new ArgumentError('--decode requires `--write-out=simple` without --hex');
    }
    const response = await getKeys(options, context);
    if (options.decodes) {
      const { printDecoded } = await import('./print-decoded.js');
      await printDecoded(response, options, context);
    } else context.printer.show(RangeResponse, response, { valuesOnly });
    if (response.kvs.length === 0 && !request.countOnly && mayBePattern(keys)) {
      printHint(context.err, 'no key has this exact name. Add --glob to use it as a pattern.');
    }
  },
});

/** Also parses a `get` in a transaction. */
export function readRange(line: CommandArguments, keys: KeySelection): RangeRequest {
  const { flags, words } = line;
  if (words.length === 0 || words.length > 2) {
    throw new ArgumentError(
      'get command needs one argument as key and an optional argument as range_end',
    );
  }
  const [keysOnly, countOnly] = [flags.bool('keys-only'), flags.bool('count-only')];
  if (keysOnly && countOnly) {
    throw new ArgumentError(
      '`--keys-only` and `--count-only` cannot be set at the same time, choose one',
    );
  }
  const serializable = isSerializable(flags);
  const sortOrder = ORDERS[flags.text('order').toUpperCase()];
  if (sortOrder === undefined) throw valueError(`bad sort order ${flags.text('order')}`);
  const sortTarget = TARGETS[flags.text('sort-by').toUpperCase()];
  if (sortTarget === undefined) throw valueError(`bad sort target ${flags.text('sort-by')}`);
  // Keys are already in ascending order. An explicit sort would make the member read all keys, even
  // with a limit of one.
  const isSorted = sortTarget === SortTarget.KEY && sortOrder === SortOrder.ASCEND;
  return RangeRequest.create({
    key: keys.key,
    rangeEnd: keys.rangeEnd,
    keysOnly,
    countOnly,
    serializable,
    limit: numberOf(flags, 'limit'),
    revision: Math.max(0, numberOf(flags, 'rev')),
    sortOrder: isSorted ? SortOrder.NONE : sortOrder,
    sortTarget,
    ...bounds(line, 'create'),
    ...bounds(line, 'mod'),
  });
}

function bounds({ flags }: CommandArguments, of: 'create' | 'mod'): Partial<RangeRequest> {
  const [min, max] = ([`min-${of}-rev`, `max-${of}-rev`] as const).map((name) =>
    Math.max(0, numberOf(flags, name)),
  ) as [number, number];
  if (max > 0 && min > max) {
    const name = of === 'create' ? 'CreateRev' : 'ModRev';
    throw valueError(`getMin${name}(=${min}) > getMax${name}(=${max})`);
  }
  return of === 'create'
    ? { minCreateRevision: min, maxCreateRevision: max }
    : { minModRevision: min, maxModRevision: max };
}

function valueError(text: string): ExitError {
  return new ExitError(text, EXIT_BAD_FEATURE);
}

export function metadataOf({ glob }: KeySelection): Metadata {
  return glob === null ? EMPTY_METADATA : new Map([[ExtensionMetadata.KEY_GLOB_BIN, glob.pattern]]);
}

async function getKeys(options: GetOptions, { endpoints }: EtcdctlContext): Promise<RangeResponse> {
  const { keys, request, streams } = options;
  const { limit } = request;
  const { glob } = keys;
  const send = (most: number): Promise<RangeResponse> => {
    const metadata = metadataOf(keys);
    const limited = { ...request, limit: most };
    if (streams) return streamedRange(endpoints, limited, metadata);
    return endpoints.request(KvService.range, limited, { metadata });
  };
  const response = await send(limit);
  if (glob === null || request.countOnly) return response;
  const isMatch = (kv: { readonly key: Uint8Array }): boolean =>
    glob.matches.matches(toByteString(kv.key));
  if (response.kvs.every(isMatch)) return response;
  // The server counted keys that do not match toward the limit.
  const all = limit === 0 ? response : await send(0);
  const kvs = all.kvs.filter(isMatch);
  const more = limit > 0 && kvs.length > limit;
  return { ...all, kvs: more ? kvs.slice(0, limit) : kvs, more, count: kvs.length };
}

function mayBePattern({ key, rangeEnd, glob }: KeySelection): boolean {
  return glob === null && rangeEnd.length === 0 && toByteString(key).includes('*');
}

// Reads a range with RangeStream and merges the chunks, so that the member never holds the whole
// response.

/** Uses the first available endpoint. Rejects with the last `ClientError`. */
export async function streamedRange(
  endpoints: Endpoints,
  request: RangeRequest,
  metadata: Metadata,
): Promise<RangeResponse> {
  for (const [i, url] of endpoints.urls.entries()) {
    try {
      return await rangeAt(endpoints, url, request, metadata);
    } catch (error) {
      const isLost = error instanceof ClientError && error.status === Status.UNAVAILABLE;
      if (!isLost || i === endpoints.urls.length - 1) throw error;
    }
  }
  throw new Error('no endpoints available');
}

async function rangeAt(
  endpoints: Endpoints,
  url: string,
  request: RangeRequest,
  metadata: Metadata,
): Promise<RangeResponse> {
  const merged = RangeResponse.create();
  const options = { endpoint: url, metadata };
  const responses = endpoints.requestStream(KvService.rangeStream, request, options);
  for await (const { rangeResponse: chunk } of responses) {
    if (chunk === null) continue;
    // A chunk may have more keys than `push(...)` accepts as arguments.
    for (const kv of chunk.kvs) merged.kvs.push(kv);
    merged.header = chunk.header ?? merged.header;
    merged.more ||= chunk.more;
    merged.count = chunk.count || merged.count;
  }
  return merged;
}
