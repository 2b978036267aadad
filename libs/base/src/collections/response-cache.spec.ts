import { KeptAnswers, keyHash } from './response-cache.js';
import { Random } from '../random.js';
import { encodeUtf8 } from '../utf8.js';

const seed = Number(process.env['SEED'] ?? Date.now() % 1_000_000);

test(`returns the latest cached response or null (SEED=${seed})`, () => {
  const random = new Random(seed);
  const answers = new KeptAnswers(16 * 1024);
  const newest = new Map<string, number>();
  let found = 0;
  for (let i = 0; i < 20_000; i++) {
    const name = `${'long'.repeat(random.below(12))}${random.below(300)}`;
    const key = encodeUtf8(name);
    const answer = answers.find(key);
    if (random.below(5) === 0) {
      answers.forget(keyHash(key));
      newest.delete(name);
    } else if (answer !== null) {
      expect(Buffer.from(answer).toString()).toBe(`${name} ${newest.get(name)}`);
      found++;
    } else {
      newest.set(name, i);
      answers.keep(key, encodeUtf8(`${name} ${i}`));
    }
  }
  expect(found).toBeGreaterThan(100);
  answers.clear();
  for (const name of newest.keys()) expect(answers.find(encodeUtf8(name))).toBeNull();
});

test('a returned response is not changed by its eviction', () => {
  const answers = new KeptAnswers(1_024);
  const key = encodeUtf8('a');
  answers.keep(key, encodeUtf8('first'));
  const answer = answers.find(key) as Uint8Array;
  for (let i = 0; i < 1_000; i++) answers.keep(encodeUtf8(`b${i}`), encodeUtf8('later'));
  expect(answers.find(key)).toBeNull();
  expect(Buffer.from(answer).toString()).toBe('first');
});

test('does not cache a response that is too large', () => {
  const key = encodeUtf8('a');
  for (const [bytesMax, size] of [
    [1024 * 1024, 5_000],
    [0, 1],
    [40, 10],
  ] as const) {
    const answers = new KeptAnswers(bytesMax);
    answers.keep(key, new Uint8Array(size));
    expect(answers.find(key)).toBeNull();
  }
});

test('the key hash is stable across releases', () => {
  const keys = ['', 'a', 'registry/pods/default/web-1', 'long'.repeat(20)];
  expect(keys.map((key) => keyHash(encodeUtf8(key)))).toEqual([
    0, 1857505935, -1054275908, -623608136,
  ]);
});
