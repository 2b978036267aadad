/**
 * Determines which lines of an edited text are the lines of its original. Where lines repeat, a diff
 * returns one of several alignments, and a merge that relies on it can change the wrong block. A line
 * therefore counts as located only if a unique line fixes its position.
 */
import { diffArrays } from 'diff';

/** Half-open ranges of lines that correspond to each other. */
interface Region {
  readonly baseStart: number;
  readonly baseEnd: number;
  readonly start: number;
  readonly end: number;
}

interface Texts {
  readonly base: readonly string[];
  readonly edited: readonly string[];
}

const DIFF_LIMITS = { maxEditLength: 4_000, timeout: 1_000 };
/** How often a region is divided again at the lines that are unique within it. */
const DEPTH_MAX = 8;

/**
 * Maps the position of each located line in the edited text to its position in the base. The other lines
 * may be new. Returns null if the texts differ too much.
 */
export function locateLines(texts: Texts): Map<number, number> | null {
  const positions = shortestAlignment(texts);
  if (positions === null) return null;
  const whole = { baseStart: 0, baseEnd: texts.base.length, start: 0, end: texts.edited.length };
  const isUnsure = new Uint8Array(texts.base.length);
  const shifts = new Map<number, number>();
  for (const region of divide(texts, positions, whole, DEPTH_MAX)) {
    isUnsure.fill(1, ...widened(texts, region));
    shifts.set(region.baseEnd, region.end - region.baseEnd);
  }
  const located = new Map<number, number>();
  for (let line = 0, shift = 0; line < texts.base.length; line++) {
    shift = shifts.get(line) ?? shift;
    if (isUnsure[line] === 0) located.set(line + shift, line);
  }
  return located;
}

/**
 * Maps each line that a shortest edit script retains to its new position. The separators between the
 * lines make a replacement as cheap as an insertion, so changed values are not mistaken for a shift.
 */
function shortestAlignment({ base, edited }: Texts): Map<number, number> | null {
  const separated = (lines: readonly string[]): string[] => lines.flatMap((line) => [line, '']);
  const changes = diffArrays(separated(base), separated(edited), DIFF_LIMITS);
  if (changes === undefined) return null;
  const positions = new Map<number, number>();
  let [from, to] = [0, 0];
  for (const { added, removed, count } of changes) {
    if (!added && !removed)
      for (let i = from % 2; i < count; i += 2) positions.set((from + i) / 2, (to + i) / 2);
    if (!added) from += count;
    if (!removed) to += count;
  }
  return positions;
}

/**
 * Divides a region at the retained lines that occur once in each of its ranges, like a patience diff.
 * Returns the parts that have changed.
 */
function divide(
  texts: Texts,
  positions: ReadonlyMap<number, number>,
  region: Region,
  depth: number,
): Region[] {
  const [before, after] = linesOf(texts, region);
  if (before.length === after.length && before.every((line, i) => line === after[i])) return [];
  if (depth === 0) return [region];
  const [countsBefore, countsAfter] = [countLines(before), countLines(after)];
  const parts: Region[] = [];
  let { baseStart, start } = region;
  for (const [i, line] of before.entries()) {
    const baseEnd = region.baseStart + i;
    const end = positions.get(baseEnd);
    if (end === undefined || countsBefore.get(line) !== 1 || countsAfter.get(line) !== 1) continue;
    parts.push({ baseStart, baseEnd, start, end });
    [baseStart, start] = [baseEnd + 1, end + 1];
  }
  if (parts.length === 0) return [region];
  parts.push({ ...region, baseStart, start });
  return parts.flatMap((part) => divide(texts, positions, part, depth - 1));
}

/**
 * Returns the range of the base that a changed region makes unsure. If a block is copied and the original
 * is edited, its unique lines remain only in the copy, and fix the wrong position. A region that grows or
 * shrinks by N lines therefore extends over the N lines on each side, up to the last one that it contains.
 */
function widened(texts: Texts, region: Region): [number, number] {
  const { baseStart, baseEnd } = region;
  const [before, after] = linesOf(texts, region);
  const reach = Math.abs(after.length - before.length);
  const lines = new Set([...before, ...after]);
  const extent = (next: string[]): number => next.findLastIndex((line) => lines.has(line)) + 1;
  return [
    baseStart - extent(texts.base.slice(Math.max(0, baseStart - reach), baseStart).reverse()),
    baseEnd + extent(texts.base.slice(baseEnd, baseEnd + reach)),
  ];
}

function linesOf({ base, edited }: Texts, region: Region): [string[], string[]] {
  return [base.slice(region.baseStart, region.baseEnd), edited.slice(region.start, region.end)];
}

function countLines(lines: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const line of lines) counts.set(line, (counts.get(line) ?? 0) + 1);
  return counts;
}
