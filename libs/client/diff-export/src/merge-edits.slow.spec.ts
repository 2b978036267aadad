// Merges generated edits of texts with many identical lines and blocks. An edit records the lines
// that it was made on, so the expected result does not depend on any diff.
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { mergeEdits } from './index.js';

const SEED = testSeed(process.env);
const RUNS = 5_000;

/** Replaces the lines of the base from `start` up to `end`. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly lines: readonly string[];
}

interface Base {
  readonly lines: readonly string[];
  readonly blockLength: number;
}

/** With `hasNames`, each block starts with a unique line. Its other lines repeat in every block. */
function generateBase(random: Random, hasNames: boolean): Base {
  const body = Array.from({ length: 1 + random.below(5) }, () => `field ${random.below(4)}`);
  const blocks = Array.from({ length: (hasNames ? 6 : 2) + random.below(5) }, (_, i) =>
    hasNames ? [`block ${i}`, ...body] : body,
  );
  return { lines: blocks.flat(), blockLength: body.length + Number(hasNames) };
}

/** Returns an edit at `start`. The text `fresh` occurs nowhere else. */
function generateEdit(
  random: Random,
  { lines, blockLength }: Base,
  { kind, start, fresh }: { kind: string; start: number; fresh: string },
): Edit {
  const length = random.pick([1, blockLength]);
  const copy = lines.slice(start, start + length);
  if (kind === 'change') return { start, end: start + 1, lines: [fresh] };
  if (kind === 'delete') return { start, end: start + copy.length, lines: [] };
  const changedCopy = copy.with(random.below(copy.length), fresh);
  return { start, end: start, lines: random.pick([[fresh], copy, changedCopy]) };
}

/** An insertion and a deletion can cancel out and leave no trace, so a side makes only one of them. */
function generateEdits(random: Random, base: Base, side: string): Edit[] {
  const edits: Edit[] = [];
  for (const kind of [random.pick(['change', 'insert', 'delete']), 'change', 'change']) {
    const start = random.below(base.lines.length);
    const edit = generateEdit(random, base, { kind, start, fresh: `${side} ${edits.length}` });
    const isSeparate = !edits.some((other) => overlap(edit, other));
    if (isSeparate && !hidesCopy(base, [...edits, edit])) edits.push(edit);
    if (random.chance(0.5)) break;
  }
  return edits;
}

/** If the original is renamed or entirely changed, the result is equally an insertion of a new block. */
function hidesCopy({ lines }: Base, [first, ...changes]: readonly Edit[]): boolean {
  const copied = first?.lines.filter((line) => lines.includes(line)) ?? [];
  const changed = changes.map(({ start }) => lines[start]);
  const isChanged = (line: string): boolean => changed.includes(line);
  const isRenamed = copied.some((line) => line.startsWith('block') && isChanged(line));
  return isRenamed || (copied.length > 0 && copied.every(isChanged));
}

function overlap(a: Edit, b: Edit): boolean {
  return (a.start < b.end && b.start < a.end) || (a.start === b.start && a.end === b.end);
}

function applied({ lines }: Base, edits: readonly Edit[]): string {
  const result = [...lines];
  for (const edit of edits.toSorted((a, b) => b.start - a.start || b.end - a.end))
    result.splice(edit.start, edit.end - edit.start, ...edit.lines);
  return result.map((line) => `${line}\n`).join('');
}

function merge(base: Base, mine: readonly Edit[], theirs: readonly Edit[]) {
  const texts = [applied(base, []), applied(base, mine), applied(base, theirs)] as const;
  const collide = mine.some((a) => theirs.some((b) => overlap(a, b)));
  const expected = collide ? null : applied(base, [...mine, ...theirs]);
  return { texts, expected, merged: mergeEdits(...texts) };
}

test(`each change lands on the line where it was made, or conflicts (SEED=${SEED})`, () => {
  const random = new Random(SEED);
  const results = Array.from({ length: RUNS }, () => {
    const base = generateBase(random, random.chance(0.5));
    return merge(base, generateEdits(random, base, 'mine'), generateEdits(random, base, 'theirs'));
  });
  const merges = results.filter(({ merged }) => merged !== null);
  const wrong = merges.filter(({ merged, expected }) => merged !== expected);
  expect({ count: wrong.length, first: wrong[0] }).toEqual({ count: 0, first: undefined });
  expect(merges.length).toBeGreaterThan(RUNS / 5);
});

test(`edits in distant named blocks are merged (SEED=${SEED})`, () => {
  const random = new Random(SEED);
  for (let run = 0; run < RUNS; run++) {
    const base = generateBase(random, true);
    const editIn = (block: number, fresh: string): Edit[] => {
      const start = block * base.blockLength + random.below(base.blockLength);
      const kind = random.pick(['change', 'insert', 'delete']);
      return [generateEdit(random, base, { kind, start, fresh })];
    };
    const [mine, theirs] = random.chance(0.5) ? [0, 5] : [5, 0];
    const { texts, merged, expected } = merge(base, editIn(mine, 'mine'), editIn(theirs, 'theirs'));
    expect({ texts, merged }).toEqual({ texts, merged: expected });
  }
});

test('merges small edits of a large value, and gives up on a rewrite', () => {
  const lines = Array.from({ length: 100_000 }, (_, i) => (i % 2 === 0 ? `key ${i}\n` : '-\n'));
  const [mine, theirs] = [lines.with(1, 'mine\n'), lines.with(99_999, 'theirs\n')];
  const mergeWith = (other: string[]) => mergeEdits(lines.join(''), mine.join(''), other.join(''));
  expect(mergeWith(theirs) === theirs.with(1, 'mine\n').join('')).toBe(true);
  expect(mergeWith(lines.map((line, i) => (i < 10 ? line : `new ${line}`)))).toBeNull();
});
