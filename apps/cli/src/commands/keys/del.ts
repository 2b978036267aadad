/**
 * `del`: deletes a key or a range. A range and the whole key space need their own flags, so that a
 * second key or an unset shell variable cannot widen the deletion. Compatibility mode has etcdctl's forms.
 */
import { DeleteRangeRequest, DeleteRangeResponse, KvService } from '@conclave/wire';
import type { Program } from '../../shared/command.js';
import { goQuote } from '../../shared/print/go-format.js';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import { type CommandArguments, etcdctlCommand } from '../../shared/subcommand/etcdctl-command.js';
import { ALL_KEYS, type KeyRange, readKeys } from '../../shared/subcommand/key-selection.js';
import { deleteInBatches } from './delete-in-batches.js';
import { DEL_COMMAND } from './flags.js';

/** The time that the user has to press Ctrl-C after the warning. */
const GRACE_MS = 2_000;

interface DelOptions {
  readonly request: DeleteRangeRequest;
  /** Set in compatibility mode if two arguments form a range, but may have been meant as two keys. */
  readonly warning: string | null;
}

export const delCommand = etcdctlCommand({
  flags: DEL_COMMAND,
  responseType: DeleteRangeResponse,
  read: (line, { program }) => readDelCommand(line, program),
  run: async ({ request, warning, isBatched }, { endpoints, printer, err }) => {
    if (warning !== null) {
      err.print(warning);
      // The delay is useful only if a person sees the warning.
      if (process.stderr.isTTY) await new Promise((resolve) => setTimeout(resolve, GRACE_MS));
    }
    const response = isBatched
      ? deleteInBatches(endpoints, request, (text) => err.print(text))
      : endpoints.request(KvService.deleteRange, request);
    printer.show(DeleteRangeResponse, await response);
  },
});

export function readDelCommand(
  line: CommandArguments,
  program: Program,
): DelOptions & { readonly isBatched: boolean } {
  const options = readDel(line, program);
  const isBatched = line.flags.bool('batch-and-compact');
  if (isBatched && (options.request.rangeEnd.length === 0 || options.request.prevKv)) {
    throw new ArgumentError(
      '--batch-and-compact requires a prefix or a range, and cannot be combined with --prev-kv',
    );
  }
  return { ...options, isBatched };
}

export function readDel(line: CommandArguments, program: Program): DelOptions {
  const { flags, words } = line;
  const { key, rangeEnd } = flags.bool('all-keys') ? readAllKeys(line) : readNamed(line, program);
  const request = DeleteRangeRequest.create({ key, rangeEnd, prevKv: flags.bool('prev-kv') });
  const [, end] = words;
  if (end === undefined || flags.bool('range')) return { request, warning: null };
  const both = `${goQuote(key)} and ${goQuote(end)}`;
  if (program === 'conclavectl') {
    throw new ArgumentError(
      `del takes one key, got ${both}; delete each key separately, or add --range to delete all keys from the first up to the second`,
    );
  }
  const warning =
    `Warning: Keys between ${both} will be deleted. Please interrupt the ` +
    'command within next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.';
  return { request, warning };
}

function readAllKeys({ flags, words }: CommandArguments): KeyRange {
  const hasSelector = (['prefix', 'from-key', 'range'] as const).some((name) => flags.bool(name));
  if (words.length === 0 && !hasSelector) return ALL_KEYS;
  throw new ArgumentError(
    '--all-keys cannot be combined with a key, --prefix, --from-key or --range',
  );
}

function readNamed(line: CommandArguments, program: Program): KeyRange {
  const [first] = line.words;
  if (first === undefined || line.words.length > 2) {
    throw new ArgumentError(
      'del command needs one argument as key and an optional argument as range_end',
    );
  }
  const range = readKeys(line);
  const flag = (['prefix', 'from-key'] as const).find((name) => line.flags.bool(name));
  if (first.length > 0 || flag === undefined || program !== 'conclavectl') return range;
  throw new ArgumentError(
    `del --${flag} requires a key that is not empty; to delete every key, use del --all-keys`,
  );
}
