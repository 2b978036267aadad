/**
 * The entry point of `conclavectl`. Only the command table is loaded before the subcommand is
 * known.
 */
import { basename } from 'node:path';
import { enableNativeCrc32c, exitImmediately, ignoreHangUpIfDetached } from '@conclave/process';
import { trustHostStore } from '@conclave/sockets';
import { dispatch } from './dispatch.js';
import { programOf } from './shared/command.js';
import { mayHoldPassword } from './shared/flags/password-arguments.js';
import { ErrorOutput, Output } from './shared/terminal/output.js';

const EXIT_GRACE_MS = 100;

const [, called = '', ...args] = process.argv;
// Every user on the machine can read the arguments of a process.
if (mayHoldPassword(args)) process.title = 'conclavectl';
ignoreHangUpIfDetached('command');
enableNativeCrc32c();
trustHostStore();
// A link named etcdctl or etcdutl selects that compatibility mode.
const program = programOf(basename(called, '.js')) ?? 'conclavectl';
const outputs = { out: new Output(1), err: new ErrorOutput(args, process.env) };
let waitsForIo = true;
const exitWithoutWaiting = (): void => void (waitsForIo = false);
dispatch({ args, program, environment: process.env, ...outputs, exitWithoutWaiting }).then(
  (code) => {
    process.exitCode = code;
    if (waitsForIo) return;
    const timer = setTimeout(exitImmediately, EXIT_GRACE_MS, code).unref();
    process.once('beforeExit', () => clearTimeout(timer));
  },
  (error: NodeJS.ErrnoException) => {
    // Anything but a failed write of the output is a bug, so keep its stack trace.
    if (error.syscall !== 'write') throw error;
    outputs.err.print(`conclavectl: ${error.message}`);
    process.exitCode = 1;
  },
);
