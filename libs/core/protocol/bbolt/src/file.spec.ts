import { Random } from '@conclave/base';
import { BoltFile } from './index.js';
import { branch, bucket, bytesOf, file, leaf, meta, rowsOf } from './testing/pages.js';

const ROWS = [
  ['a', '1'],
  ['b', 'x'.repeat(10_000)],
  ['c', ''],
  ['d', '4'],
  ['e', '5'],
] as const;

/** Builds a file with an inline bucket, and a `key` bucket with branches and an overflow row. */
function sample(pageBytes: number): Buffer {
  const page = (id: number) => ({ id, pageBytes });
  const large = leaf(page(5), ROWS.slice(1, 3));
  const next = 5 + large.length / pageBytes;
  const small = leaf({ id: 0, pageBytes: 1 }, [['k', 'v']]);
  return file(pageBytes, [
    leaf(
      page(2),
      [
        ['empty', bucket(leaf({ id: 0, pageBytes: 1 }, []))],
        ['key', bucket(3)],
        ['small', bucket(small)],
      ],
      1,
    ),
    branch(page(3), [
      ['a', next],
      ['d', next + 1],
    ]),
    leaf(page(4), ROWS.slice(0, 1)),
    large,
    branch(page(next), [
      ['a', 4],
      ['b', 5],
    ]),
    branch(page(next + 1), [['d', next + 2]]),
    leaf(page(next + 2), ROWS.slice(3)),
  ]);
}

function opened(buffer: Uint8Array): BoltFile {
  const result = BoltFile.open(bytesOf(buffer));
  if (!result.ok) throw new Error(result.text);
  return result.value;
}

function refusal(buffer: Uint8Array): string | null {
  const result = BoltFile.open(bytesOf(buffer));
  if (!result.ok) return result.text;
  const rows = rowsOf(result.value, 'key');
  return typeof rows === 'string' ? rows : null;
}

test.each([4_096, 8_192, 65_536])('reads all rows in order with %i-byte pages', (pageBytes) => {
  const from = opened(sample(pageBytes));
  expect(from.pageBytes).toBe(pageBytes);
  expect([...from.buckets.keys()]).toEqual(['empty', 'key', 'small']);
  expect(rowsOf(from, 'key')).toEqual(ROWS);
  expect(rowsOf(from, 'key', 2)).toEqual(ROWS);
  expect(rowsOf(from, 'small')).toEqual([['k', 'v']]);
  expect(rowsOf(from, 'empty')).toEqual([]);
  expect(rowsOf(from, 'not there')).toEqual([]);
});

test('the length excludes a trailing SHA-256', () => {
  const bytes = sample(4_096);
  expect(opened(Buffer.concat([bytes, Buffer.alloc(32, 7)])).length).toBe(bytes.length);
});

test('uses the newest meta page unless it is corrupt', () => {
  for (const pageBytes of [4_096, 16_384]) {
    const bytes = sample(pageBytes);
    const pages = bytes.length / pageBytes;
    // Only the newer meta page points to the real root.
    for (const [first, second] of [
      [8, 7],
      [8, 9],
    ] as const) {
      meta(pageBytes, first > second ? 2 : 4, pages, first).copy(bytes, 0);
      meta(pageBytes, second > first ? 2 : 4, pages, second).copy(bytes, pageBytes);
      expect(refusal(bytes)).toBeNull();
    }
    meta(pageBytes, 2, pages, 7).copy(bytes, 0);
    bytes[pageBytes + 40] = 1;
    expect(refusal(bytes)).toBeNull();
    meta(pageBytes, 2, pages, 7).copy(bytes, pageBytes);
    bytes[40] = 1;
    expect(refusal(bytes)).toBeNull();
  }
});

describe('rejects', () => {
  const page = (id: number) => ({ id, pageBytes: 4_096 });
  const root = leaf(page(2), [['key', bucket(3)]], 1);
  const cases: [string, Buffer, string][] = [
    ['a foreign file', Buffer.alloc(9_000, 'text '), 'not an etcd database file'],
    ['an empty file', Buffer.alloc(0), 'not an etcd database file'],
    ['a truncated file', sample(4_096).subarray(0, 20_000), 'the file is truncated: expected '],
    ['pages of an odd size', file(2_048, []), 'page size 2048 is not a power of two'],
    ['a missing page', file(4_096, [root]), 'page 3 is referenced but out of range'],
    [
      'a page with another id',
      file(4_096, [root, leaf(page(4), [])]),
      'page 3 has the wrong page ID',
    ],
    [
      'a branch that refers to itself',
      file(4_096, [root, branch(page(3), [['a', 3]])]),
      'page 3 is part of a cycle',
    ],
    [
      'a leaf that is referenced twice',
      file(4_096, [
        root,
        branch(page(3), [
          ['a', 4],
          ['b', 4],
        ]),
        leaf(page(4), [['a', '1']]),
      ]),
      'page 4 has keys out of order',
    ],
    [
      'an empty leaf below a branch',
      file(4_096, [root, branch(page(3), [['a', 4]]), leaf(page(4), [])]),
      'page 4 is empty',
    ],
    [
      'a bucket among rows',
      file(4_096, [root, leaf(page(3), [['a', bucket(4)]], 1)]),
      'page 3 mixes buckets and keys',
    ],
  ];
  test.each(cases)('%s', (_, bytes, text) => {
    expect(refusal(bytes)).toContain(text);
  });
});

test('random corruption yields rows or an error, never an exception', () => {
  const seed = Number(process.env['SEED'] ?? 20_261_222);
  const random = new Random(seed);
  const whole = sample(4_096);
  let rejected = 0;
  for (let round = 0; round < 3_000; round++) {
    const bytes = Buffer.from(whole);
    for (let n = 1 + random.below(4); n > 0; n--) {
      // Page headers and elements are at the start of a page.
      const at = (2 + random.below(whole.length / 4_096 - 2)) * 4_096 + random.below(80);
      bytes[at] = random.below(256);
    }
    try {
      if (refusal(bytes) !== null) rejected++;
    } catch (error) {
      throw new Error(`SEED=${seed}, round ${round}`, { cause: error });
    }
  }
  expect(rejected).toBeGreaterThan(500);
});
