/**
 * Defines the subcommands that etcdctl also has. The arguments and the output format are validated
 * before any request is sent. Errors have etcdctl's messages and exit codes.
 */
import { decodeUtf8 } from '@conclave/base';
import { parseBool } from '@conclave/process';
import type { Codec, MethodDescriptor } from '@conclave/wire';
import { type CommandCall, type CommandRunner, withFormats } from '../command.js';
import {
  type ConnectionSettings,
  readConnection,
  settingOf,
} from '../connection/connection-settings.js';
import { Endpoints } from '../connection/endpoints.js';
import { CONNECTION, type CliFlag } from '../flags/flag-table.js';
import { type Flags, argumentBytes, readEtcdctlFlags } from '../flags/parse-flags.js';
import type { PrintDetails } from '../print/print-buffer.js';
import {
  OUTPUT_FORMATS,
  type OutputFormat,
  Printer,
  formatsOf,
  readFormat,
} from '../print/printer.js';
import type { Output } from '../terminal/output.js';
import { ArgumentError, orElse, withEtcdctlErrors } from './errors.js';
import { checkUnused } from './unused-arguments.js';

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
  readonly flags?: readonly CliFlag[];
  /** The type of response that it prints, to validate `--write-out`. */
  readonly responseType?: Pick<Codec<unknown>, 'typeName'>;
  /** The accepted values of `--write-out` if there is no `responseType`. The default is all. */
  readonly formats?: readonly OutputFormat[];
  /** Validates the arguments. Throws an `ExitError`. */
  read(line: CommandArguments, call: CommandCall): T;
  /** If it returns true, the command succeeds without reading the connection settings. */
  hasNothingToDo?(options: T): boolean;
  /** Resolves with the exit code, or with nothing for 0. A rejection is printed as an error. */
  run(options: T, context: EtcdctlContext): Promise<number | void>;
}

export function etcdctlCommand<T>(command: EtcdctlCommand<T>): CommandRunner {
  const { responseType } = command;
  const formats = responseType ? formatsOf(responseType) : (command.formats ?? OUTPUT_FORMATS);
  const runner = withEtcdctlErrors(async (call) => {
    const flags = readEtcdctlFlags(call.args, [...CONNECTION, ...(command.flags ?? [])]);
    const options = command.read({ flags, words: argumentBytes(flags.words) }, call);
    checkUnused(call, flags, command.flags ?? []);
    if (command.hasNothingToDo?.(options) === true) return 0;
    const { out, err, environment } = call;
    const connection = readConnection(flags, environment);
    if (typeof connection === 'string') throw new ArgumentError(connection);
    const format = readFormat(settingOf(flags, environment, 'write-out'), formats);
    const hex = parseBool(settingOf(flags, environment, 'hex')) === true;
    const printer = new Printer(format, hex, out);
    const endpoints = new Endpoints(connection, err.print);
    try {
      return await command.run(options, { endpoints, connection, printer, out, err });
    } finally {
      endpoints.close();
    }
  });
  return withFormats(formats, runner);
}

/** Defines a subcommand that sends one request and prints the response. See `orElse` for `failure`. */
export function rpcCommand<Q, R extends object>(
  method: MethodDescriptor<Q, R>,
  flags: readonly CliFlag[],
  read: (
    line: CommandArguments,
    call: CommandCall,
  ) => readonly [request: Partial<Q>, details?: PrintDetails],
  failure?: readonly [exitCode: number, prefix?: string],
): CommandRunner {
  return etcdctlCommand({
    flags,
    responseType: method.response,
    read,
    run: async ([request, details], { endpoints, printer }) => {
      const pending = endpoints.request(method, request);
      const response = await (failure === undefined ? pending : orElse(pending, ...failure));
      printer.show(method.response, response, details);
    },
  });
}

/** Returns the single positional argument as text, or throws an `ArgumentError` with `otherwise`. */
export function onlyWord([first, ...more]: CommandArguments['words'], otherwise: string): string {
  if (first === undefined || more.length > 0) throw new ArgumentError(otherwise);
  return decodeUtf8(first);
}
