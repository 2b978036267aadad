/** Lets a test command that does not use Jest list its skipped cases in the summary of `.ci/run`. */
import * as fs from 'node:fs';

/** Names the file that receives one line for each skipped case. */
export const SKIPPED_FILE_VARIABLE = 'CONCLAVE_SKIPPED_FILE';

/** Returns a note for the command's own output. */
export function reportSkipped(name: string, reason: string): string {
  const file = process.env[SKIPPED_FILE_VARIABLE];
  if (file) fs.appendFileSync(file, `${name}: ${reason}\n`);
  return `skipped: ${reason}`;
}
