/**
 * Defines the subcommands that etcdctl also has. The arguments and the output format are validated
 * before any request is sent. Errors have etcdctl's messages and exit codes.
 */
import { parseBool } from '@conclave/process';
import type { Codec, MethodDescriptor } from '@conclave/wire';
import { TypedFault } from './errors.js';
import type { Call, Run } from '../commands/command.js';
import { withEtcdctlErrors } from './report-errors.js';
import { type Connection, readConnection, settingOf } from '../connection/connection-settings.js';
import { Endpoints } from '../connection/endpoints.js';
import { CONNECTION, type CliFlag } from '../flags/flag-table.js';
import type { Output } from '../terminal/output.js';
import type { Asked } from '../print/print-buffer.js';
import { Printer, readForm, requireForm } from '../print/printer.js';
import { type Flags, readVerbFlags } from '../flags/parse-flags.js';
import { wordBytes } from '../flags/argument-bytes.js';

export interface Line {
  readonly flags: Flags;
  /** The positional arguments, as bytes because keys need not be text. */
  readonly words: readonly Uint8Array[];
}

export interface Place {
  readonly endpoints: Endpoints;
  readonly connection: Connection;
  readonly printer: Printer;
  readonly out: Output;
  readonly err: Output;
}

export interface Verb<T> {
  /** Its own flags, excluding the connection flags. */
  readonly flags: readonly CliFlag[];
  /** The type of response that it prints, to validate `--write-out`. Null skips that validation. */
  readonly answer: Pick<Codec<unknown>, 'typeName'> | null;
  /** Validates the arguments. Throws an `ExitError`. */
  read(line: Line, call: Call): T;
  /** Resolves with the exit code, or with nothing for 0. A rejection is printed as an error. */
  run(asked: T, place: Place): Promise<number | void>;
}

export function etcdctlCommand<T>(verb: Verb<T>): Run {
  return withEtcdctlErrors(async (call) => {
    const flags = readVerbFlags(call.args, [...CONNECTION, ...verb.flags]);
    const asked = verb.read({ flags, words: wordBytes(flags.words) }, call);
    const place = placeOf(flags, call, verb.answer);
    try {
      return await verb.run(asked, place);
    } finally {
      place.endpoints.close();
    }
  });
}

/** Defines a subcommand that sends one request and prints the response. */
export function rpcCommand<Q, R extends object>(
  method: MethodDescriptor<Q, R>,
  flags: readonly CliFlag[],
  read: (line: Line) => readonly [request: Partial<Q>, details?: Asked],
): Run {
  return etcdctlCommand({
    flags,
    answer: method.response,
    read,
    run: async ([request, details], { endpoints, printer }) => {
      printer.show(method.response, await endpoints.ask(method, request), details);
    },
  });
}

function placeOf(flags: Flags, call: Call, answer: Verb<unknown>['answer']): Place {
  const { out, err, environment } = call;
  const connection = readConnection(flags, environment);
  if (typeof connection === 'string') throw new TypedFault(connection);
  const form = readForm(settingOf(flags, environment, 'write-out'));
  if (answer !== null) requireForm(form, answer);
  const hex = parseBool(settingOf(flags, environment, 'hex')) === true;
  const printer = new Printer(form, hex, out);
  return { endpoints: new Endpoints(connection), connection, printer, out, err };
}
