/** What `member add` and `member replace` say besides the answers of the cluster. */
import { hexId } from '@conclave/base';
import { startingLines } from '@conclave/diagnostics';
import type { Member, ResponseHeader } from '@conclave/wire';

/** Where a command's words go. */
export interface Printer {
  /** To standard output. */
  readonly print: (text: string) => void;
  /** To standard error: what a human waits for. */
  readonly say: (text: string) => void;
}

/** `Member ID added to cluster CID`, padded as etcdctl pads. */
export function doneText(id: bigint, what: string, header: ResponseHeader | null): string {
  return `Member ${hexId(id).padStart(16)} ${what} cluster ${hexId(header?.clusterId ?? 0n).padStart(16)}`;
}

/** The command line that a new member is started with; its client URLs are its own business. */
export function startingText(name: string, added: Member, members: readonly Member[]): string {
  const start = { name, dataDirectory: 'DIR', clientURLs: 'CLIENT_URL' };
  return [
    'Start the new member with an empty data directory and its own client URLs:',
    ...startingLines(start, added, members).map((line) => `  ${line}`),
  ].join('\n');
}
