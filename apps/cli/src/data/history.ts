/** `conclavectl history KEY`: every retained revision of a key, oldest first, with its author and diff. */
import { hexId, escapeBytes } from '@conclave/base';
import { bytesFields, safeJson, valueFields } from '@conclave/diff-export';
import type { KeyValue } from '@conclave/wire';
import { SHOW_SECRETS } from '../flags/flag-table.js';
import { type DiffStyle, diffStyle, valueLines } from './change-text.js';
import { type AuthoredEvent, authorFields, authorText, withAuthors } from './key-authors.js';
import { keyEvents } from './key-events.js';
import { nativeCommand, readSingleKey } from '../subcommand/native-command.js';

export const historyCommand = nativeCommand(SHOW_SECRETS, async (context) => {
  const { endpoints, isJson, out, err } = context;
  const style = diffStyle(context);
  const key = readSingleKey(context);
  let before: KeyValue | null = null;
  let isKnown = false;
  const warn = (reason: string): void => {
    err.print(`Warning: authors and times are unavailable: ${reason}`);
  };
  for await (const change of withAuthors(endpoints, key, keyEvents(endpoints, key), warn)) {
    const { event } = change;
    isKnown ||= event.type !== 'compacted' || event.kv !== null;
    out.print(isJson ? eventJson(change, key) : await eventText(change, before, style));
    if (out.gone) return;
    before = event.type === 'delete' ? null : event.kv;
  }
  if (isKnown) return;
  err.print(`${escapeBytes(key)}: key not found in any retained revision`);
});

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

async function eventText(
  { event, author }: AuthoredEvent,
  before: KeyValue | null,
  style: DiffStyle,
): Promise<string> {
  const { colours } = style;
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
    return [...lines, ...(await valueLines(isCompacted ? null : before, kv, style)), ''].join('\n');
  }
  return [...lines, ''].join('\n');
}
