import { Random, compareBytes, concatBytes } from '@conclave/base';
import {
  BoltFile,
  type BoltRow,
  PAGE_BYTES,
  type PageRef,
  encodeBranches,
  encodeLeaf,
  encodeMetaPages,
  encodeRoot,
  rewriteKey,
  rowBytes,
} from './index.js';
import { bytesOf } from './testing/pages.js';

/** Value sizes near the point at which a row or a leaf no longer fits in its pages. */
const EDGES = [0, 1, 4_047, 4_048, 4_049, 4_063, 4_064, 4_065, 8_160, 20_000];

function randomRows(random: Random, count: number): BoltRow[] {
  const rows: BoltRow[] = [];
  const keyBytes = random.chance(0.1) ? 3_000 : 40;
  const edges = random.chance(0.3);
  for (let i = 0; i < count; i++) {
    const key = new Uint8Array(1 + random.below(keyBytes));
    for (let k = 0; k < key.length; k++) key[k] = random.below(256);
    const length = edges ? (EDGES[random.below(EDGES.length)] as number) : random.below(300);
    rows.push({ key, value: new Uint8Array(length).fill(i) });
  }
  rows.sort((a, b) => compareBytes(a.key, b.key));
  return rows.filter(
    (row, i) => i === 0 || compareBytes((rows[i - 1] as BoltRow).key, row.key) < 0,
  );
}

/** Writes each bucket's leaves of `leafBytes`, then all branches, free pages and the root. */
function write(
  buckets: ReadonlyMap<string, readonly BoltRow[]>,
  leafBytes: number,
  free: number,
): Uint8Array {
  const parts: Uint8Array[] = [];
  let next = 2;
  const put = (part: Uint8Array): void => {
    parts.push(part);
    next += part.length / PAGE_BYTES;
  };
  const trees = new Map<string, PageRef[]>();
  for (const [name, rows] of buckets) {
    const refs: PageRef[] = [];
    for (let at = 0; at < rows.length;) {
      let end = at;
      let bytes = 0;
      do bytes += rowBytes(rows[end++] as BoltRow);
      while (end < rows.length && bytes + rowBytes(rows[end] as BoltRow) <= leafBytes);
      refs.push({ key: (rows[at] as BoltRow).key, page: next });
      put(encodeLeaf(next, rows.slice(at, end)));
      at = end;
    }
    trees.set(name, refs);
  }
  const roots = new Map<string, number | null>();
  for (const [name, refs] of trees) {
    if (refs.length === 0) roots.set(name, null);
    else {
      const tree = encodeBranches(next, refs);
      for (const page of tree.pages) put(page);
      roots.set(name, tree.root);
    }
  }
  put(new Uint8Array(free * PAGE_BYTES));
  const rootPage = next;
  put(encodeRoot(rootPage, roots));
  return concatBytes([encodeMetaPages(rootPage, next), ...parts]);
}

function read(file: BoltFile, name: string, random: Random): BoltRow[] {
  const cursor = file.rows(name);
  const rows: BoltRow[] = [];
  for (;;) {
    const next = cursor.next(1 + random.below(50));
    if (!next.ok) throw new Error(next.text);
    if (next.value.length === 0) return rows;
    rows.push(...next.value);
  }
}

test('random buckets round-trip for any row and leaf size', () => {
  const seed = Number(process.env['SEED'] ?? 20_261_222);
  const random = new Random(seed);
  let levels = 0;
  for (let round = 0; round < 60; round++) {
    const buckets = new Map<string, readonly BoltRow[]>();
    for (let i = random.below(6); i >= 0; i--) {
      buckets.set(`b${i}`, randomRows(random, random.below(random.chance(0.1) ? 3_000 : 40)));
    }
    const bytes = write(
      buckets,
      1 + random.below(random.chance(0.5) ? 200 : 70_000),
      random.below(4),
    );
    try {
      const opened = BoltFile.open(bytesOf(bytes));
      if (!opened.ok) throw new Error(opened.text);
      expect(opened.value.length).toBe(bytes.length);
      expect([...opened.value.buckets.keys()]).toEqual([...buckets.keys()].sort());
      for (const [name, rows] of buckets) {
        const got = read(opened.value, name, random);
        expect(got.length).toBe(rows.length);
        const equal = got.every(
          ({ key, value }, i) =>
            compareBytes(key, (rows[i] as BoltRow).key) === 0 &&
            compareBytes(value, (rows[i] as BoltRow).value) === 0,
        );
        expect(equal).toBe(true);
        if (rows.length > 1_000) levels++;
      }
    } catch (error) {
      throw new Error(`SEED=${seed}, round ${round}: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
  expect(levels).toBeGreaterThan(0);
});

test('rewrites keys with a prefix and a skip count', () => {
  const row = { key: Uint8Array.from([1, 2, 3]), value: Uint8Array.from([9]) };
  const form = { prefix: Uint8Array.from([7, 8]), skip: 1 };
  expect([...rewriteKey(form, row.key)]).toEqual([7, 8, 2, 3]);
  const leaf = encodeLeaf(5, [row], form);
  expect([...leaf.subarray(32, 37)]).toEqual([7, 8, 2, 3, 9]);
  expect(rowBytes(row, form)).toBe(16 + 5);
});
