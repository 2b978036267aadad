/** `conclavectl history KEY`: every retained revision of a key, oldest first, with its author and diff. */
import { encodeUtf8, hexId, shownBytes } from '@conclave/base';
import type { KeyValue } from '@conclave/wire';
import { bytesFields, safeJson, valueFields } from '@conclave/diff-export';
import type { Colours } from '../colour.js';
import type { CommandFault } from '../command-fault.js';
import type { Environment } from '../connection.js';
import { Endpoints } from '../endpoints.js';
import type { Output } from '../output.js';
import { valueLines } from './change-text.js';
import { type AuthoredEvent, authorFields, authorText, withAuthors } from './key-authors.js';
import { keyEvents } from './key-events.js';
import { type OwnLine, readOwnLine, usageFault } from './own-line.js';

export interface HistoryCommand {
  readonly type: 'history';
  readonly line: OwnLine;
  readonly key: Uint8Array;
}

export function readHistory(
  args: readonly string[],
  environment: Environment,
): HistoryCommand | CommandFault {
  const line = readOwnLine(args, environment, []);
  if (typeof line === 'string') return usageFault(line);
  const [word = '', more] = line.flags.words;
  if (word === '' || more !== undefined)
    return usageFault('history requires exactly one KEY argument');
  return { type: 'history', line, key: encodeUtf8(word) };
}

export async function runHistory(
  { line, key }: HistoryCommand,
  { out, err }: { readonly out: Output; readonly err: Output },
  colours: Colours,
): Promise<void> {
  const endpoints = new Endpoints(line.connection);
  let before: KeyValue | null = null;
  let isKnown = false;
  const warn = (reason: string): void => {
    err.line(`Warning: authors and times are unavailable: ${reason}`);
    err.flush();
  };
  try {
    for await (const change of withAuthors(endpoints, key, keyEvents(endpoints, key), warn)) {
      const { event } = change;
      isKnown ||= event.type !== 'compacted' || event.kv !== null;
      out.line(line.isJson ? eventJson(change, key) : eventText(change, before, colours));
      out.flush();
      if (out.gone) return;
      before = event.type === 'delete' ? null : event.kv;
    }
  } finally {
    endpoints.close();
  }
  if (isKnown) return;
  err.line(`${shownBytes(key)}: key not found in any retained revision`);
  err.flush();
}

function eventJson({ event, author }: AuthoredEvent, key: Uint8Array): string {
  const { type, revision } = event;
  const kv = type === 'delete' ? null : event.kv;
  const fields = kv === null ? {} : valueFields(kv);
  return safeJson({
    type,
    revision,
    ...bytesFields('key', key),
    ...fields,
    ...(author === null ? {} : authorFields(author)),
  });
}

function eventText(
  { event, author }: AuthoredEvent,
  before: KeyValue | null,
  colours: Colours,
): string {
  const byline = author === null ? '' : colours.faint(`, ${authorText(author)}`);
  const heading = (revision: number, action: string): string =>
    `${colours.strong(`revision ${revision}`)}: ${action}${byline}`;
  if (event.type === 'delete') return `${heading(event.revision, 'deleted')}\n`;
  const { kv } = event;
  const isCompacted = event.type === 'compacted';
  const lines = isCompacted
    ? [colours.faint(`revisions before ${event.revision} are compacted`)]
    : [];
  if (kv !== null) {
    const action = kv.version === 1 ? 'created' : `version ${kv.version}`;
    const lease = kv.lease === 0n ? '' : `, lease ${hexId(kv.lease)}`;
    lines.push(heading(kv.modRevision, action + lease));
    return [...lines, ...valueLines(isCompacted ? null : before, kv, colours), ''].join('\n');
  }
  return [...lines, ''].join('\n');
}
