/**
 * Summarizes a change to a value in one line: the changed fields of JSON, or the changed part of
 * other text. Binary Kubernetes objects and Secrets are summarized by their kind.
 */
import {
  truncateText,
  equalBytes,
  escapeBytes,
  escapeText,
  decodeStrictUtf8,
} from '@conclave/base';
import { kubernetesFormat } from '@conclave/diff-export';

export interface ChangeSummaryPart {
  /** The field path, or the preceding text. May be empty. */
  readonly where: string;
  /** Null if the part was added. */
  readonly before: string | null;
  readonly after: string | null;
}

const FIELDS_MAX = 3;
const PART_MAX = 40;
const VALUE_CHARS_MAX = 100;
const CONTEXT_CHARS_MAX = 16;
/** Larger values are not parsed as JSON, because the page may show hundreds per second. */
const JSON_BYTES_MAX = 4_096;
const TEXT_BYTES_MAX = 1_024;
const DEPTH_MAX = 8;
/** Matches a number that `JSON.parse` could round. */
const LONG_NUMBER = /[:[,]\s*-?[\d.]{16}/;

export function summarizeValue(value: Uint8Array): string {
  return (
    objectLabel(value) ??
    truncateText(escapeBytes(sliceUtf8(value, 0, VALUE_CHARS_MAX * 4)), VALUE_CHARS_MAX)
  );
}

/** Returns null unless the value is a Kubernetes object whose bytes are unreadable or secret. */
function objectLabel(value: Uint8Array): string | null {
  const format = kubernetesFormat(value.subarray(0, JSON_BYTES_MAX));
  return format !== null && (format.encoding !== 'json' || format.isSecret) ? format.label : null;
}

/** `parts` is empty if the values are equal. `more` is set if further fields changed. */
export function summarizeChange(
  before: Uint8Array,
  after: Uint8Array,
): { readonly parts: readonly ChangeSummaryPart[]; readonly more: boolean } {
  if (equalBytes(before, after)) return { parts: [], more: false };
  const label = objectLabel(after) ?? objectLabel(before);
  if (label !== null) return { parts: [{ where: label, before: null, after: null }], more: false };
  const [old, now] = [parseJson(before), parseJson(after)];
  if (old !== undefined && now !== undefined) {
    const parts: ChangeSummaryPart[] = [];
    compare(old, now, '', parts);
    const more = parts.length > FIELDS_MAX;
    if (parts.length > 0) return { parts: parts.slice(0, FIELDS_MAX), more };
  }
  return { parts: [textChange(before, after)], more: false };
}

/** Returns undefined unless the value is a JSON object or array that is safe to parse. */
function parseJson(value: Uint8Array): object | undefined {
  const isLikely = value[0] === 0x7b || value[0] === 0x5b;
  if (!isLikely || value.length > JSON_BYTES_MAX) return undefined;
  const text = decodeStrictUtf8(value) ?? '';
  if (LONG_NUMBER.test(text)) return undefined;
  try {
    return JSON.parse(text) as object;
  } catch {
    return undefined;
  }
}

function compare(before: unknown, after: unknown, where: string, parts: ChangeSummaryPart[]): void {
  if (parts.length > FIELDS_MAX || Object.is(before, after)) return;
  const depth = where.split('.').length;
  if (!isObject(before) || !isObject(after) || depth > DEPTH_MAX) {
    const [old, now] = [fieldText(before), fieldText(after)];
    const name = truncateText(escapeText(where), PART_MAX);
    if (old !== now) parts.push({ where: name, before: old, after: now });
    return;
  }
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)])) {
    const path = where === '' ? name : `${where}.${name}`;
    compare(fieldOf(before, name), fieldOf(after, name), path, parts);
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

/** Ignores inherited properties such as `constructor`. */
function fieldOf(value: Record<string, unknown>, name: string): unknown {
  return Object.hasOwn(value, name) ? value[name] : undefined;
}

function fieldText(value: unknown): string | null {
  if (value === undefined) return null;
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return truncateText(escapeText(text), PART_MAX);
}

function textChange(before: Uint8Array, after: Uint8Array): ChangeSummaryPart {
  let start = 0;
  while (start < before.length && before[start] === after[start]) start++;
  // Start shortly before the first difference.
  const from = Math.max(0, start - CONTEXT_CHARS_MAX * 4);
  const old = [...escapeBytes(sliceUtf8(before, from, TEXT_BYTES_MAX))];
  const now = [...escapeBytes(sliceUtf8(after, from, TEXT_BYTES_MAX))];
  let same = 0;
  while (same < old.length && old[same] === now[same]) same++;
  // Extend the difference to word boundaries.
  const splitsHead = isWordCharacter(old[same]) || isWordCharacter(now[same]);
  while (splitsHead && same > 0 && isWordCharacter(old[same - 1])) same--;
  let tail = 0;
  const tailMax = Math.min(old.length, now.length) - same;
  while (tail < tailMax && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  const splitsTail = isWordCharacter(old.at(-1 - tail)) || isWordCharacter(now.at(-1 - tail));
  while (splitsTail && tail > 0 && isWordCharacter(old.at(-tail))) tail--;
  const part = (text: readonly string[]): string | null => {
    const found = text.slice(same, text.length - tail).join('');
    return found === '' ? null : truncateText(found, PART_MAX);
  };
  const context = old.slice(Math.max(0, same - CONTEXT_CHARS_MAX), same).join('');
  const where = from > 0 || same > CONTEXT_CHARS_MAX ? `…${context}` : context;
  return { where, before: part(old), after: part(now) };
}

function isWordCharacter(character: string | undefined): boolean {
  return /[\p{L}\p{N}_]/u.test(character ?? '');
}

/** Returns a slice that does not split a UTF-8 character. */
function sliceUtf8(value: Uint8Array, from: number, length: number): Uint8Array {
  const isContinuation = (at: number): boolean =>
    at < value.length && ((value[at] ?? 0) & 0xc0) === 0x80;
  const characterStart = (offset: number): number => {
    let at = offset;
    // A character has at most four bytes, so a longer run is not text.
    while (at > 0 && offset - at < 4 && isContinuation(at)) at--;
    return at;
  };
  return value.subarray(
    characterStart(from),
    characterStart(Math.min(value.length, from + length)),
  );
}
