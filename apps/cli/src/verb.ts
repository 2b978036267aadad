/**
 * A verb that etcdctl has: its line is read, all that is wrong with it told before anything is
 * done, and then the cluster asked. Faults are thrown, with etcdctl's words and exit codes.
 */
import { parseBool } from '@conclave/process';
import type { Codec } from '@conclave/wire';
import { askCluster } from './commands/ask-cluster.js';
import type { Call, Run } from './commands/command.js';
import { EXIT_FORMAT, ExitFault, TypedFault } from './command-fault.js';
import { type Connection, readConnection, settingOf } from './connection.js';
import { Endpoints } from './endpoints.js';
import { CONNECTION, type CliFlag } from './flag-table.js';
import type { Output } from './output.js';
import { Printer, formFault, isForm } from './print/printer.js';
import { type Flags, readVerbFlags } from './verb-flags.js';
import { wordBytes } from './word-bytes.js';

export interface Line {
  readonly flags: Flags;
  /** As bytes, for keys need not be text. */
  readonly words: readonly Uint8Array[];
}

/** What a verb has at hand. */
export interface Place {
  readonly endpoints: Endpoints;
  readonly connection: Connection;
  readonly printer: Printer;
  readonly out: Output;
  readonly err: Output;
}

export interface Verb<T> {
  /** Its own; those of a connection are every verb's. */
  readonly flags: readonly CliFlag[];
  /** What it prints; null: no answer of the cluster, or it depends. */
  readonly answer: Pick<Codec<unknown>, 'typeName'> | null;
  /** What is asked for. Throws an `ExitFault`. */
  read(line: Line, call: Call): T;
  /** The exit code, if all was told already; else rejects with what a user is to be told. */
  run(asked: T, place: Place): Promise<number | void>;
}

/** `words`: how many the command itself has. */
export function runVerb<T>(verb: Verb<T>, words: number): Run {
  return async (call) => {
    let exitCode = 0;
    const fault = await askCluster({ type: 'verb' }, call, async () => {
      const flags = readVerbFlags(call.args.slice(words), [...CONNECTION, ...verb.flags]);
      const asked = verb.read({ flags, words: wordBytes(flags.words) }, call);
      const place = placeOf(flags, call, verb.answer);
      try {
        exitCode = (await verb.run(asked, place)) ?? 0;
      } finally {
        place.endpoints.close();
      }
    });
    return fault === 0 ? exitCode : fault;
  };
}

function placeOf(flags: Flags, call: Call, answer: Verb<unknown>['answer']): Place {
  const { out, err, environment } = call;
  const connection = readConnection(flags, environment);
  if (typeof connection === 'string') throw new TypedFault(connection);
  const form = settingOf(flags, environment, 'write-out');
  if (!isForm(form)) throw new ExitFault('unsupported output format', EXIT_FORMAT);
  const fault = answer === null ? null : formFault(form, answer);
  if (fault !== null) throw new ExitFault(fault, EXIT_FORMAT);
  const hex = parseBool(settingOf(flags, environment, 'hex')) === true;
  const printer = new Printer(form, hex, out);
  return { endpoints: new Endpoints(connection), connection, printer, out, err };
}
