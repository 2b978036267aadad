/** The messages of `member add` and `member replace`, other than the server's responses. */
import { startCommandLines } from '@conclave/diagnostics';
import type { Member } from '@conclave/wire';

export interface MemberOutput {
  /** Prints a result to standard output. */
  readonly print: (text: string) => void;
  /** Prints a progress message to standard error. */
  readonly log: (text: string) => void;
}

/**
 * The command line that starts a new member, with placeholders for its data directory and client
 * URLs.
 */
export function startingText(name: string, added: Member, members: readonly Member[]): string {
  const start = { name, dataDirectory: 'DIR', clientURLs: 'CLIENT_URL' };
  return [
    'Start the new member with an empty data directory and its own client URLs:',
    ...startCommandLines(start, added, members).map((line) => `  ${line}`),
  ].join('\n');
}
