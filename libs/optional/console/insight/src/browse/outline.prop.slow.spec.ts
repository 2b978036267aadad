/**
 * Compares outline windows with a model that filters, groups and slices all keys of a revision. The
 * data includes long runs of keys, small and large folders, and long runs of deleted keys.
 */
import { type ByteString, Random, fromByteString, prefixEnd } from '@conclave/base';
import { MemoryEngine, TaskQueue, testSeed } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest } from '@conclave/wire';
import { type KeyRange, KeyGlob, KvStore, RangeSet, type WriteRequest } from '@conclave/mvcc';
import {
  type Outline,
  type OutlineResult,
  type TreeLevel,
  type TreeRow,
  buildOutline,
} from './outline.js';

const SEED = testSeed(process.env);
const ROUNDS = Number(process.env['ROUNDS'] ?? 12);
const PATTERNS = ['**', '*', '*7*', 'a/**1', 'b\xff/*', 'a/k?5*', 'zz*'];
const PREFIXES = ['', 'a', 'a/', 'a/b/', 'a/k', 'b\xff/', '\xff', 'none/'];
const BASES = ['', 'a/', 'a/b/', 'a/b/c/', 'b\xff/', 'b\xff/\xff\xff', 'a/k', '\xff'];

interface Version {
  readonly main: number;
  readonly create: number;
  readonly version: number;
}

type Past = ReadonlyMap<ByteString, Version>;

class TestStore {
  readonly tasks = new TaskQueue();
  readonly store: KvStore;
  readonly #now = new Map<ByteString, Version>();
  readonly pasts = new Map<number, Past>();

  constructor() {
    this.store = new KvStore({}, { engine: new MemoryEngine(this.tasks), scheduler: this.tasks });
    this.store.load((failure) => expect(failure).toBeNull());
    this.tasks.run();
  }

  put(key: ByteString): void {
    const request = PutRequest.create({ key: fromByteString(key) });
    this.#write({ type: 'put', request });
    const main = this.store.revision;
    const { create = main, version = 0 } = this.#now.get(key) ?? {};
    this.#now.set(key, { main, create, version: version + 1 });
  }

  delete(key: ByteString): void {
    const request = DeleteRangeRequest.create({ key: fromByteString(key) });
    this.#write({ type: 'delete-range', request });
    this.#now.delete(key);
  }

  #write(request: WriteRequest): void {
    this.store.stage(request, { exists: () => false, move() {} });
    this.store.continueStaging(() => {});
    this.store.commit();
  }

  remember(): void {
    this.pasts.set(this.store.revision, new Map(this.#now));
  }

  outline(level: TreeLevel, revision: number): Outline {
    let found: OutlineResult | null = null;
    const grown = (outline: Outline): void => {
      // Rows reported early must equal the final rows.
      if (outline.rowCount > 0) early.push(outline.window(outline.rowCount - 1, 1));
      counts.push(outline.rowCount);
    };
    const early: TreeRow[][] = [];
    const counts: number[] = [];
    const done = (result: OutlineResult): void => void (found = result);
    buildOutline(this.store.index, level, revision, { grown, done });
    this.tasks.run();
    const result = found as OutlineResult | null;
    if (result?.ok !== true) throw new Error(`no outline: ${JSON.stringify(result)}`);
    const { outline } = result;
    const rows = counts.filter((count) => count > 0).map((count) => outline.window(count - 1, 1));
    expect(early).toEqual(rows);
    return outline;
  }
}

function someKeys(random: Random, written: TestStore): void {
  for (let block = 0; block < 12; block++) {
    const base = random.pick(BASES);
    const folders = random.pick([0, 0, 1, 5, 300]);
    const count = random.pick([1, 40, 400, 1_200]);
    const keys = Array.from({ length: count }, (_, i) => {
      const folder = folders === 0 ? '' : `f${(i * 7) % folders}/`;
      return `${base}${folder}k${(i * 13) % 997}`;
    });
    for (const key of keys) written.put(key);
    if (random.chance(0.5)) for (const key of keys) if (random.chance(0.9)) written.delete(key);
    if (random.chance(0.3)) written.remember();
  }
  written.remember();
}

function naive(past: Past, level: TreeLevel): TreeRow[] {
  const { prefix, delimiter, glob, parts } = level;
  const isIn = (key: ByteString): boolean =>
    key.startsWith(prefix) &&
    (glob === null || glob.matches(key)) &&
    parts.some((part) => key >= part.key && (part.end === null || key < part.end));
  const rows = new Map<ByteString, TreeRow>();
  for (const [key, { main, create, version }] of past) {
    if (!isIn(key)) continue;
    const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
    const name = at < 0 ? key : key.slice(0, at + delimiter.length);
    if (at < 0) rows.set(name, { name, keys: 0, main, create, version });
    else {
      const { keys, main: newest } = rows.get(name) ?? { keys: 0, main: 0 };
      const folder = { name, keys: keys + 1, main: Math.max(newest, main), create: 0, version: 0 };
      rows.set(name, folder);
    }
  }
  return [...rows.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

function someParts(random: Random, range: KeyRange): readonly KeyRange[] {
  if (random.chance(0.6)) return [range];
  const points = ['a', 'a/b/c', 'a/f1/k2', 'a/k30', 'b', 'b\xff/f3/', '\xff'];
  const drawn = Array.from({ length: 3 }, () => {
    const [a, b] = [random.pick(points), random.pick(points)];
    return { key: a < b ? a : b, end: random.chance(0.2) ? null : a < b ? b : a };
  });
  return new RangeSet(drawn).within(range);
}

test(`lookups by offset and by name match the model (SEED=${SEED})`, () => {
  const random = new Random(SEED);
  for (let round = 0; round < ROUNDS; round++) {
    const written = new TestStore();
    someKeys(random, written);
    for (const [revision, past] of written.pasts) {
      for (let i = 0; i < 8; i++) {
        const prefix = random.pick(PREFIXES);
        const parsed = random.chance(0.4) ? KeyGlob.parse(random.pick(PATTERNS)) : null;
        const glob = parsed as KeyGlob | null;
        const range = { key: prefix, end: prefixEnd(prefix) };
        const parts = someParts(random, range);
        const level = { prefix, delimiter: random.pick(['/', '', '/f']), glob, parts };
        const rows = naive(past, level);
        const outline = written.outline(level, revision);
        expect(outline.rowCount).toBe(rows.length);
        expect(outline.keyCount).toBe(rows.reduce((sum, row) => sum + (row.keys || 1), 0));
        for (let at = 0; at < 4; at++) {
          const [offset, limit] = [random.below(rows.length + 3), 1 + random.below(300)];
          expect(outline.window(offset, limit)).toEqual(rows.slice(offset, offset + limit));
          const name = (rows[offset]?.name ?? 'a/k4') + random.pick(['', '\0', '0']);
          const first = rows.findIndex((row) => row.name >= name);
          expect(outline.numberOf(name)).toBe(first < 0 ? rows.length : first);
        }
      }
    }
  }
});
