/** `del`: deletes a key or a range. */
import { DeleteRangeRequest, DeleteRangeResponse, KvService } from '@conclave/wire';
import { goQuote } from '../../shared/print/go-format.js';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import { type CommandArguments, etcdctlCommand } from '../../shared/subcommand/etcdctl-command.js';
import { readKeys } from '../../shared/subcommand/key-selection.js';
import { DEL } from './flags.js';

/** The time that the user has to press Ctrl-C after the warning. */
const GRACE_MS = 2_000;

interface DelOptions {
  readonly request: DeleteRangeRequest;
  /** Set if two arguments form a range, but may have been meant as two keys. */
  readonly warning: string | null;
}

export const delCommand = etcdctlCommand<DelOptions>({
  flags: DEL,
  responseType: DeleteRangeResponse,
  read: readDel,
  run: async ({ request, warning }, { endpoints, printer, err }) => {
    if (warning !== null) {
      err.print(warning);
      // The delay is useful only if a person sees the warning.
      if (process.stderr.isTTY) await new Promise((resolve) => setTimeout(resolve, GRACE_MS));
    }
    printer.show(DeleteRangeResponse, await endpoints.request(KvService.deleteRange, request));
  },
});

export function readDel(line: CommandArguments): DelOptions {
  const { flags, words } = line;
  const [first, end] = words;
  if (first === undefined || words.length > 2) {
    throw new ArgumentError(
      'del command needs one argument as key and an optional argument as range_end',
    );
  }
  const { key, rangeEnd } = readKeys(line);
  const isExplicit = end === undefined || flags.bool('range');
  return {
    request: DeleteRangeRequest.create({ key, rangeEnd, prevKv: flags.bool('prev-kv') }),
    warning: isExplicit
      ? null
      : `Warning: Keys between ${goQuote(first)} and ${goQuote(end)} will be deleted. Please interrupt the ` +
        'command within next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.',
  };
}
