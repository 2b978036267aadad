/** `del`: removes a key or many. */
import { DeleteRangeRequest, DeleteRangeResponse, KvService } from '@conclave/wire';
import { TypedFault } from '../subcommand/errors.js';
import { DEL } from '../flags/flag-table.js';
import { goQuote } from '../print/go-quote.js';
import { type Line, etcdctlCommand } from '../subcommand/etcdctl-command.js';
import { readKeys } from './key-selection.js';

/** So long a human has to stop it. */
const GRACE_MS = 2_000;

interface DelAsked {
  readonly request: DeleteRangeRequest;
  /** Two words that may have been meant as two keys; null: what is meant is certain. */
  readonly warning: string | null;
}

export const delVerb = etcdctlCommand<DelAsked>({
  flags: DEL,
  answer: DeleteRangeResponse,
  read: readDel,
  run: async ({ request, warning }, { endpoints, printer, err }) => {
    if (warning !== null) {
      err.print(warning);
      // Where nobody reads the warning, nobody could heed it.
      if (process.stderr.isTTY) await new Promise((resolve) => setTimeout(resolve, GRACE_MS));
    }
    printer.show(DeleteRangeResponse, await endpoints.ask(KvService.deleteRange, request));
  },
});

/** Throws a `TypedFault`. */
export function readDel(line: Line): DelAsked {
  const { flags, words } = line;
  const [first, end] = words;
  if (first === undefined || words.length > 2) {
    throw new TypedFault(
      'del command needs one argument as key and an optional argument as range_end',
    );
  }
  const { key, rangeEnd } = readKeys(line);
  const isMeant = end === undefined || flags.bool('range');
  return {
    request: DeleteRangeRequest.create({ key, rangeEnd, prevKv: flags.bool('prev-kv') }),
    warning: isMeant
      ? null
      : `Warning: Keys between ${goQuote(first)} and ${goQuote(end)} will be deleted. Please interrupt the ` +
        'command within next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.',
  };
}
