/**
 * `conclavectl`: finds the command of the line, does it, sets the exit code.
 *
 * Nothing but the table of commands is loaded before it is known which one it is.
 */
import { basename } from 'node:path';
import { programOf } from './commands/command.js';
import { dispatch } from './commands/dispatch.js';
import { mayHoldPassword } from './flags/password-arguments.js';
import { Output } from './terminal/output.js';

const [, called = '', ...args] = process.argv;
// Everybody on the machine can list the words that a process was started with.
if (mayHoldPassword(args)) process.title = 'conclavectl';
// A link of that name makes it that program.
const program = programOf(basename(called, '.js')) ?? 'conclavectl';
const outputs = { out: new Output(1), err: new Output(2) };
dispatch({ args, program, environment: process.env, ...outputs }).then(
  (code) => {
    process.exitCode = code;
  },
  (error: NodeJS.ErrnoException) => {
    // Any other fault that comes here is ours, and its place in the code is wanted.
    if (error.syscall !== 'write') throw error;
    outputs.err.print(`conclavectl: ${error.message}`);
    process.exitCode = 1;
  },
);
