/**
 * Defines the subcommands that etcdctl also has. The arguments and the output format are validated
 * before any request is sent. Errors have etcdctl's messages and exit codes.
 */
import { parseBool } from '@conclave/process';
import type { Codec, MethodDescriptor } from '@conclave/wire';
import { ArgumentError } from './errors.js';
import type { CommandCall, CommandRunner } from '../commands/command.js';
import { withEtcdctlErrors } from './report-errors.js';
import {
  type ConnectionSettings,
  readConnection,
  settingOf,
} from '../connection/connection-settings.js';
import { Endpoints } from '../connection/endpoints.js';
import { CONNECTION, type CliFlag } from '../flags/flag-table.js';
import type { Output } from '../terminal/output.js';
import type { PrintDetails } from '../print/print-buffer.js';
import { Printer, readFormat, requireFormat } from '../print/printer.js';
import { type Flags, readEtcdctlFlags } from '../flags/parse-flags.js';
import { argumentBytes } from '../flags/argument-bytes.js';

export interface CommandArguments {
  readonly flags: Flags;
  /** The positional arguments, as bytes because keys need not be text. */
  readonly words: readonly Uint8Array[];
}

export interface EtcdctlContext {
  readonly endpoints: Endpoints;
  readonly connection: ConnectionSettings;
  readonly printer: Printer;
  readonly out: Output;
  readonly err: Output;
}

export interface EtcdctlCommand<T> {
  /** Its own flags, excluding the connection flags. */
  readonly flags: readonly CliFlag[];
  /** The type of response that it prints, to validate `--write-out`. Null skips that validation. */
  readonly responseType: Pick<Codec<unknown>, 'typeName'> | null;
  /** Validates the arguments. Throws an `ExitError`. */
  read(line: CommandArguments, call: CommandCall): T;
  /** If it returns true, the command succeeds without reading the connection settings. */
  hasNothingToDo?(options: T): boolean;
  /** Resolves with the exit code, or with nothing for 0. A rejection is printed as an error. */
  run(options: T, context: EtcdctlContext): Promise<number | void>;
}

export function etcdctlCommand<T>(command: EtcdctlCommand<T>): CommandRunner {
  return withEtcdctlErrors(async (call) => {
    const flags = readEtcdctlFlags(call.args, [...CONNECTION, ...command.flags]);
    const options = command.read({ flags, words: argumentBytes(flags.words) }, call);
    if (command.hasNothingToDo?.(options) === true) return 0;
    const context = createContext(flags, call, command.responseType);
    try {
      return await command.run(options, context);
    } finally {
      context.endpoints.close();
    }
  });
}

/** Defines a subcommand that sends one request and prints the response. */
export function rpcCommand<Q, R extends object>(
  method: MethodDescriptor<Q, R>,
  flags: readonly CliFlag[],
  read: (line: CommandArguments) => readonly [request: Partial<Q>, details?: PrintDetails],
): CommandRunner {
  return etcdctlCommand({
    flags,
    responseType: method.response,
    read,
    run: async ([request, details], { endpoints, printer }) => {
      printer.show(method.response, await endpoints.request(method, request), details);
    },
  });
}

function createContext(
  flags: Flags,
  call: CommandCall,
  responseType: EtcdctlCommand<unknown>['responseType'],
): EtcdctlContext {
  const { out, err, environment } = call;
  const connection = readConnection(flags, environment);
  if (typeof connection === 'string') throw new ArgumentError(connection);
  const form = readFormat(settingOf(flags, environment, 'write-out'));
  if (responseType !== null) requireFormat(form, responseType);
  const hex = parseBool(settingOf(flags, environment, 'hex')) === true;
  const printer = new Printer(form, hex, out);
  return { endpoints: new Endpoints(connection), connection, printer, out, err };
}
