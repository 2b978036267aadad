/** `put`: writes a value from the command line or, unmodified, from standard input. */
import { EMPTY_BYTES } from '@conclave/base';
import { KvService, PutRequest } from '@conclave/wire';
import { parseGoInt } from '../../shared/flags/parse-flags.js';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import { type CommandArguments, rpcCommand } from '../../shared/subcommand/etcdctl-command.js';
import { readAllInput } from '../../shared/terminal/standard-input.js';
import { PUT } from './flags.js';

/** Far above the largest request that any member accepts. */
const VALUE_BYTES_MAX = 512 * 1024 * 1024;
const USAGE = 'put command needs 1 argument and input from stdin or 2 arguments';

export const putCommand = rpcCommand(KvService.put, PUT, (line) => [readPut(line, readValue)]);

function readValue(): Uint8Array {
  const value = readAllInput(VALUE_BYTES_MAX);
  if (value.length > VALUE_BYTES_MAX)
    throw new ArgumentError('the value exceeds the limit of 512 MiB');
  return value;
}

/**
 * `input` is called for the value if the arguments have none. An empty result counts as missing.
 */
export function readPut({ flags, words }: CommandArguments, input: () => Uint8Array): PutRequest {
  const [key, given] = words;
  if (key === undefined) throw new ArgumentError(USAGE);
  const ignoreValue = flags.bool('ignore-value');
  const ignoreLease = flags.bool('ignore-lease');
  const prevKv = flags.bool('prev-kv');
  if (ignoreValue && given !== undefined) {
    throw new ArgumentError("put command needs only 1 argument when 'ignore-value' is set");
  }
  const lease = parseGoInt(flags.text('lease'), 16);
  if (typeof lease === 'string') {
    throw new ArgumentError(`bad lease ID (${lease}), expecting ID in Hex`);
  }
  const value = ignoreValue ? EMPTY_BYTES : (given ?? input());
  if (!ignoreValue && given === undefined && value.length === 0) throw new ArgumentError(USAGE);
  return PutRequest.create({ key, value, lease, prevKv, ignoreValue, ignoreLease });
}
