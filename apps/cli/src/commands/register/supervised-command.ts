/** The command of `register`, and the signals that it receives. */
import type { ChildProcess } from 'node:child_process';
import { type ChildResult, runCommand } from '../../shared/terminal/child-process.js';
import { Descendants } from './descendants.js';

/**
 * Only the command knows what these signals mean: SIGHUP reloads nginx, and SIGQUIT stops nginx but not a
 * JVM. The list has SIGWINCH, and every other signal that would end this process and that Node.js can handle
 * safely, except SIGINT and SIGTERM.
 */
const RELAYED: readonly NodeJS.Signals[] = [
  'SIGHUP',
  'SIGQUIT',
  'SIGUSR1',
  'SIGUSR2',
  'SIGWINCH',
  'SIGALRM',
  'SIGVTALRM',
  'SIGPROF',
  'SIGABRT',
  'SIGTRAP',
  'SIGSYS',
  'SIGXCPU',
  'SIGIO',
  'SIGPWR',
  'SIGSTKFLT',
];

export class SupervisedCommand {
  /** Resolves when the command itself has exited. */
  readonly exited: Promise<ChildResult>;
  readonly #descendants = new Descendants();
  #child: ChildProcess | null = null;

  constructor(command: readonly string[]) {
    for (const signal of RELAYED) process.on(signal, this.send);
    process.on('exit', this.#terminate);
    this.exited = runCommand(command, {}, { onSpawn: (child) => (this.#child = child) }).finally(
      () => (this.#child = null),
    );
  }

  readonly send = (signal: NodeJS.Signals): void => {
    const child = this.#child;
    if (child?.pid === undefined) return;
    this.#descendants.record(child.pid);
    child.kill(signal);
  };

  /** Covers an uncaught exception. */
  readonly #terminate = (): void => void this.#child?.kill('SIGTERM');

  /** Waits for the command, and ends the processes that it has left behind after a signal. */
  async close(): Promise<ChildResult> {
    const result = await this.exited;
    await this.#descendants.end();
    for (const signal of RELAYED) process.off(signal, this.send);
    process.off('exit', this.#terminate);
    return result;
  }
}
