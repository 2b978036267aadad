import { encodeUtf8 } from '@conclave/base';
import { JsonBounds } from './json-bounds.js';

function problemOf(item: string, millions: number): string | null {
  const [bounds, million] = [new JsonBounds(), encodeUtf8(`${item},`.repeat(1e6))];
  let problem = bounds.add(encodeUtf8('['));
  for (let i = 0; i < millions; i++) problem ??= bounds.add(million);
  return problem;
}

test('refuses a value with too many items', () => {
  expect(problemOf('{}', 8)).toBe('the JSON value has more than 8,000,000 items');
});

test('the fields of an item do not count', () => {
  expect(problemOf('{,,}', 7)).toBeNull();
});
