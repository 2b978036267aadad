/** Lets a subcommand remove its temporary files when it is interrupted. */
import { constants } from 'node:os';
import { stopSignals } from '@conclave/process';
import { ExitError } from './errors.js';

/** While `run` is in progress, the first signal aborts it with an `ExitError`. */
export async function interruptible<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const interrupt = (name: NodeJS.Signals): void =>
    controller.abort(new ExitError('interrupted', 128 + constants.signals[name]));
  for (const name of stopSignals()) process.once(name, interrupt);
  try {
    return await run(controller.signal);
  } finally {
    for (const name of stopSignals()) process.off(name, interrupt);
  }
}
