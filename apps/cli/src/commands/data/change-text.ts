/** Formats a change to a key, as a unified diff or as one line of JSON. */
import { assertDefined, escapeBytes } from '@conclave/base';
import {
  type KeyDifference,
  type ViewOptions,
  bytesFields,
  differenceKind,
  readableDiff,
  safeJson,
  valueFields,
} from '@conclave/diff-export';
import type { KeyValue } from '@conclave/wire';
import type { NativeContext } from '../../shared/subcommand/native-command.js';
import type { Colours } from '../../shared/terminal/output.js';

export interface DiffStyle extends ViewOptions {
  readonly colours: Colours;
}

/** The subcommand must have the `SHOW_SECRETS` flag. */
export function diffStyle({ colours, flags }: NativeContext): DiffStyle {
  return { colours, showSecrets: flags.bool('show-secrets') };
}

/** If `keysOnly` is true, the values were not read. */
export async function changeText(
  change: KeyDifference,
  keysOnly: boolean,
  style: DiffStyle,
): Promise<string> {
  const { colours } = style;
  const { before, after } = change;
  const key = escapeBytes(keyOf(change));
  const head =
    colours.strong(`${differenceKind(change)} ${key}`) + colours.faint(revisions(change));
  if (keysOnly) return head;
  return [head, ...(await valueLines(before, after, style)), ''].join('\n');
}

/** Returns the diff between two values. */
export async function valueLines(
  before: KeyValue | null,
  after: KeyValue | null,
  { colours, showSecrets }: DiffStyle,
): Promise<readonly string[]> {
  const lines = await readableDiff(before?.value ?? null, after?.value ?? null, { showSecrets });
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
