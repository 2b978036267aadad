/** Formats a change to a key, as a unified diff or as one line of JSON. */
import { assertDefined, escapeBytes } from '@conclave/base';
import type { KeyValue } from '@conclave/wire';
import {
  bytesFields,
  type KeyDifference,
  differenceKind,
  safeJson,
  valueDiff,
  valueFields,
} from '@conclave/diff-export';
import type { Colours } from '../terminal/colour.js';

/** If `keysOnly` is true, the values were not read. */
export function changeText(change: KeyDifference, keysOnly: boolean, colours: Colours): string {
  const { before, after } = change;
  const key = escapeBytes(keyOf(change));
  const head =
    colours.strong(`${differenceKind(change)} ${key}`) + colours.faint(revisions(change));
  if (keysOnly) return head;
  return [head, ...valueLines(before, after, colours), ''].join('\n');
}

/** Returns the diff between two values. */
export function valueLines(
  before: KeyValue | null,
  after: KeyValue | null,
  colours: Colours,
): readonly string[] {
  const lines = valueDiff(before?.value ?? null, after?.value ?? null);
  const isSame = before !== null && after !== null && lines.length === 0;
  return (isSame ? ['(value unchanged)'] : lines).map((line) => paintedLine(line, colours));
}

export function changeJson(change: KeyDifference, keysOnly: boolean): string {
  const of = (kv: KeyValue | null): object | null => {
    if (kv === null) return null;
    const { value, value_base64, ...rest } = valueFields(kv);
    return keysOnly ? rest : { value, value_base64, ...rest };
  };
  const { before, after } = change;
  const key = bytesFields('key', keyOf(change));
  return safeJson({ change: differenceKind(change), ...key, before: of(before), after: of(after) });
}

function paintedLine(line: string, colours: Colours): string {
  if (line.startsWith('+')) return colours.good(line);
  if (line.startsWith('-')) return colours.bad(line);
  return line.startsWith('@') || line.startsWith('(') ? colours.faint(line) : line;
}

function keyOf({ before, after }: KeyDifference): Uint8Array {
  return assertDefined((before ?? after)?.key, 'a change has a key');
}

function revisions({ before, after }: KeyDifference): string {
  if (before === null) return ` (revision ${after?.modRevision})`;
  if (after === null) return ` (last modified at revision ${before.modRevision})`;
  const again = before.createRevision === after.createRevision ? '' : ', deleted and recreated';
  return ` (revision ${before.modRevision} -> ${after.modRevision}${again})`;
}
