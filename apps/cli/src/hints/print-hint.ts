import type { Output } from '../terminal/output.js';

/** A hint has its own line on standard error, so that the error before it keeps etcd's exact text. */
export function printHint(err: Output, hint: string): void {
  err.print(`Hint: ${hint}`);
}
