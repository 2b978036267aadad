/**
 * What changed in a value, as lines that begin with `+`, `-` or a space, in the manner of `diff -u`.
 *
 * Values that are JSON are compared as indented lines. What is no text is told by its size. The work is
 * bounded: two long texts that have little in common are told by their sizes, too.
 */
import { structuredPatch } from 'diff';
import { equalBytes, linesTextOf, shownText } from '@conclave/base';
import { indentedJson } from './indented-json.js';

/** Lines around a change. */
const CONTEXT = 3;
/** Lines added and removed, between which a shortest way is looked for. */
const EDITS_MAX = 2_000;
const TIMEOUT_MS = 1_000;
/** Of a value that is shown whole, since it was added or deleted. */
const LINES_MAX = 200;
const NO_LINE_END = '\\ No newline at end of file';

/** Null: there was, or is, no such key. No lines: both are the same. */
export function valueDiff(before: Uint8Array | null, after: Uint8Array | null): readonly string[] {
  if (before === null || after === null) {
    const [bytes, mark] = after === null ? [before, '-'] : [after, '+'];
    return bytes === null ? [] : entireValueDiff(bytes, mark);
  }
  if (equalBytes(before, after)) return [];
  const sizes = `${sizeText(before)} -> ${sizeText(after)}`;
  const texts = [linesTextOf(before), linesTextOf(after)] as const;
  if (texts[0] === null || texts[1] === null) return [`(binary: ${sizes})`];
  const [from, to] = comparable(texts[0], texts[1]);
  if (from === to) return ['(only JSON whitespace changed)'];
  const limits = { context: CONTEXT, maxEditLength: EDITS_MAX, timeout: TIMEOUT_MS };
  const patch = structuredPatch('', '', from, to, undefined, undefined, limits);
  if (patch === undefined) return [`(too many changes to show: ${sizes})`];
  const isOneHunk = patch.hunks.length === 1;
  const isShort = !from.slice(0, -1).includes('\n') && !to.slice(0, -1).includes('\n');
  return patch.hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => {
    const header = `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`;
    // A line end is worth a word only where nothing else has changed.
    const changed = lines.filter((line) => line !== NO_LINE_END).map(shownLine);
    const isLineEnd = changed.length === 2 && changed[0]?.slice(1) === changed[1]?.slice(1);
    if (isLineEnd) return [`(trailing newline ${to.endsWith('\n') ? 'added' : 'removed'})`];
    return isOneHunk && isShort ? changed : [header, ...changed];
  });
}

function comparable(before: string, after: string): readonly [string, string] {
  const [from, to] = [indentedJson(before), indentedJson(after)];
  return from === null || to === null ? [before, after] : [from, to];
}

function entireValueDiff(bytes: Uint8Array, mark: string): readonly string[] {
  const text = linesTextOf(bytes);
  if (text === null) return [`(binary: ${sizeText(bytes)})`];
  const lines = (indentedJson(text) ?? text).replace(/\n$/, '').split('\n');
  const shown = lines.slice(0, LINES_MAX).map((line) => shownLine(mark + line));
  const more = lines.length - shown.length;
  return more === 0 ? shown : [...shown, `(${more} more ${more === 1 ? 'line' : 'lines'})`];
}

function shownLine(line: string): string {
  return shownText(line.replace(/\r$/, ''));
}

function sizeText({ length }: Uint8Array): string {
  return length === 1 ? '1 byte' : `${length} bytes`;
}
