/**
 * Computes a line diff of two values in the style of `diff -u`. JSON is indented first. Binary
 * values, and texts that exceed the work limits, are described by their sizes.
 */
import { structuredPatch } from 'diff';
import { equalBytes, decodeEditableText, escapeText } from '@conclave/base';
import { indentedJson } from './indented-json.js';

/** The number of context lines around a change. */
const CONTEXT = 3;
/** The diff is abandoned above this many added and removed lines. */
const EDITS_MAX = 2_000;
const TIMEOUT_MS = 1_000;
/** Limits the lines shown for an added or deleted value. */
const LINES_MAX = 200;
const NO_LINE_END = '\\ No newline at end of file';

/** A null value means that the key did not exist. Returns no lines if the values are equal. */
export function valueDiff(before: Uint8Array | null, after: Uint8Array | null): readonly string[] {
  if (before === null || after === null) {
    const [bytes, mark] = after === null ? [before, '-'] : [after, '+'];
    return bytes === null ? [] : entireValueDiff(bytes, mark);
  }
  if (equalBytes(before, after)) return [];
  const sizes = `${sizeText(before)} -> ${sizeText(after)}`;
  const texts = [decodeEditableText(before), decodeEditableText(after)] as const;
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
    // Mention a trailing newline only if nothing else changed.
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
  const text = decodeEditableText(bytes);
  if (text === null) return [`(binary: ${sizeText(bytes)})`];
  const lines = (indentedJson(text) ?? text).replace(/\n$/, '').split('\n');
  const shown = lines.slice(0, LINES_MAX).map((line) => shownLine(mark + line));
  const more = lines.length - shown.length;
  return more === 0 ? shown : [...shown, `(${more} more ${more === 1 ? 'line' : 'lines'})`];
}

function shownLine(line: string): string {
  return escapeText(line.replace(/\r$/, ''));
}

export function sizeText({ length }: Uint8Array): string {
  return length === 1 ? '1 byte' : `${length} bytes`;
}
