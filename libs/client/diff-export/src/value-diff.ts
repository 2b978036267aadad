/**
 * Computes a line diff of two values in the style of `diff -u`. JSON is indented first. Binary
 * values, and texts that exceed the work limits, are described by their sizes.
 *
 * Two different values never look the same: invisible changes are escaped, or named in a note.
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
  const notes = lineEndNotes(texts[0], texts[1]);
  if (from === to) return notes.length > 0 ? notes : ['(only JSON whitespace changed)'];
  const limits = { context: CONTEXT, maxEditLength: EDITS_MAX, timeout: TIMEOUT_MS };
  const patch = structuredPatch('', '', from, to, undefined, undefined, limits);
  if (patch === undefined) return [`(too many changes to show: ${sizes})`];
  const isOneHunk = patch.hunks.length === 1;
  const isShort = !from.slice(0, -1).includes('\n') && !to.slice(0, -1).includes('\n');
  const hunks = patch.hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => {
    const header = `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`;
    return isOneHunk && isShort ? shownLines(lines) : [header, ...shownLines(lines)];
  });
  return [...hunks, ...notes];
}

/** Removes the differences that `lineEndNotes` reports, and indents JSON. */
function comparable(before: string, after: string): readonly [string, string] {
  const [from, to] = [indentedJson(before), indentedJson(after)];
  return from === null || to === null ? [terminated(before), terminated(after)] : [from, to];
}

/** Returns the text with a final newline, and with LF if all its lines end with CRLF. */
function terminated(text: string): string {
  const lines = lineEndingOf(text) === 'CRLF' ? text.replaceAll('\r\n', '\n') : text;
  return lines === '' || lines.endsWith('\n') ? lines : `${lines}\n`;
}

function lineEndingOf(text: string): 'LF' | 'CRLF' | 'mixed' | null {
  if (!text.includes('\r\n')) return text.includes('\n') ? 'LF' : null;
  return /(?<!\r)\n/.test(text) ? 'mixed' : 'CRLF';
}

function lineEndNotes(before: string, after: string): readonly string[] {
  const notes: string[] = [];
  const [from, to] = [lineEndingOf(before), lineEndingOf(after)];
  if (from !== null && to !== null && from !== to) {
    notes.push(`(line endings changed from ${from} to ${to})`);
  }
  if (before !== '' && after !== '' && before.endsWith('\n') !== after.endsWith('\n')) {
    notes.push(`(trailing newline ${after.endsWith('\n') ? 'added' : 'removed'})`);
  }
  return notes;
}

function entireValueDiff(bytes: Uint8Array, mark: string): readonly string[] {
  const text = decodeEditableText(bytes);
  if (text === null) return [`(binary: ${sizeText(bytes)})`];
  const lines = (indentedJson(text) ?? terminated(text)).slice(0, -1).split('\n');
  const shown = lines.slice(0, LINES_MAX).map((line) => changedLine(mark + line));
  const more = lines.length - shown.length;
  return more === 0 ? shown : [...shown, `(${more} more ${more === 1 ? 'line' : 'lines'})`];
}

/** Spaces other than U+0020, and the soft hyphen. */
const UNUSUAL_SPACES = /(?! )[\p{Zs}\xad]/gu;
/** These are common in ordinary text, so they are escaped only in lines that would look the same. */
const INVISIBLE = /[\t\p{Default_Ignorable_Code_Point}]/gu;

/** Each line starts with its marker: `-`, `+` or a space. */
function shownLines(lines: readonly string[]): readonly string[] {
  const looks = lines.map(appearance);
  const [removed, added] = ['-', '+'].map(
    (mark) => new Set(looks.filter((_, at) => lines[at]?.startsWith(mark))),
  );
  return lines.map((line, at) => {
    if (line.startsWith(' ')) return escapeText(line);
    const look = looks[at] as string;
    if (!removed?.has(look) || !added?.has(look)) return changedLine(line);
    return changedLine(line.replace(line === line.normalize() ? INVISIBLE : /[^ -~]/gu, escaped));
  });
}

/** Also escapes unusual and trailing spaces. */
function changedLine(line: string): string {
  const end = line.trimEnd().length;
  const trailing = end === line.length ? '' : line.slice(end).replace(/./gs, escaped);
  return escapeText(line.slice(0, end).replace(UNUSUAL_SPACES, escaped) + trailing);
}

function appearance(line: string): string {
  return line.slice(1).normalize().replace(INVISIBLE, '').replace(/\s/g, '');
}

function escaped(character: string): string {
  if (character === '\t') return '\\t';
  if (character === '\r') return '\\r';
  const digits = (character.codePointAt(0) ?? 0).toString(16);
  if (digits.length > 4) return `\\u{${digits}}`;
  return digits.length > 2 ? `\\u${digits.padStart(4, '0')}` : `\\x${digits.padStart(2, '0')}`;
}

export function sizeText({ length }: Uint8Array): string {
  return length === 1 ? '1 byte' : `${length} bytes`;
}
