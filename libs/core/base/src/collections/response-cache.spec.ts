import { ResponseCache, keyHash } from './response-cache.js';
import { Random } from '../random.js';
import { encodeUtf8 } from '../utf8.js';

const seed = Number(process.env['SEED'] ?? process.env['FRESH_SEED'] ?? 1);

test(`returns the latest cached response or null (SEED=${seed})`, () => {
  const random = new Random(seed);
  const cache = new ResponseCache(16 * 1024);
  const newest = new Map<string, number>();
  let found = 0;
  for (let i = 0; i < 20_000; i++) {
    const name = `${'long'.repeat(random.below(12))}${random.below(300)}`;
    const key = encodeUtf8(name);
    const response = cache.get(key);
    if (random.below(5) === 0) {
      cache.invalidate(keyHash(key));
      newest.delete(name);
    } else if (response !== null) {
      expect(Buffer.from(response).toString()).toBe(`${name} ${newest.get(name)}`);
      found++;
    } else {
      newest.set(name, i);
      cache.set(key, encodeUtf8(`${name} ${i}`));
    }
  }
  expect(found).toBeGreaterThan(100);
  cache.clear();
  for (const name of newest.keys()) expect(cache.get(encodeUtf8(name))).toBeNull();
});

test('a returned response is not changed by its eviction', () => {
  const cache = new ResponseCache(1_024);
  const key = encodeUtf8('a');
  cache.set(key, encodeUtf8('first'));
  const response = cache.get(key) as Uint8Array;
  for (let i = 0; i < 1_000; i++) cache.set(encodeUtf8(`b${i}`), encodeUtf8('later'));
  expect(cache.get(key)).toBeNull();
  expect(Buffer.from(response).toString()).toBe('first');
});

test('does not cache a response that is too large', () => {
  const key = encodeUtf8('a');
  for (const [bytesMax, size] of [
    [1024 * 1024, 5_000],
    [0, 1],
    [40, 10],
  ] as const) {
    const cache = new ResponseCache(bytesMax);
    cache.set(key, new Uint8Array(size));
    expect(cache.get(key)).toBeNull();
  }
});

test('the key hash is stable across releases', () => {
  const keys = ['', 'a', 'registry/pods/default/web-1', 'long'.repeat(20)];
  expect(keys.map((key) => keyHash(encodeUtf8(key)))).toEqual([
    0, 1857505935, -1054275908, -623608136,
  ]);
});

test('frees the memory of invalidated responses, and retains the others', () => {
  const cache = new ResponseCache(16 * 2 ** 20);
  const keys = Array.from({ length: 8_000 }, (_, i) => encodeUtf8(`key ${i}`));
  for (const key of keys) cache.set(key, new Uint8Array(1_000).fill(7));
  const [full, held] = [cache.bytes, cache.get(keys[0] as Uint8Array)];
  for (const key of keys.slice(0, 6_000)) cache.invalidate(keyHash(key));
  expect(cache.bytes).toBeLessThan(0.3 * full);
  expect(keys.filter((key) => cache.get(key) !== null).length).toBeGreaterThan(1_900);
  expect(held).toEqual(new Uint8Array(1_000).fill(7));
});

test('stays small if one key changes after every read', () => {
  const cache = new ResponseCache(16 * 2 ** 20);
  const key = encodeUtf8('a');
  for (let i = 0; i < 8_000; i++) {
    cache.set(key, new Uint8Array(1_000));
    cache.invalidate(keyHash(key));
  }
  expect(cache.bytes).toBe(256 * 1024);
});
