import { JsonScanner } from './json-values.js';

/** Scans `start`, and then `part` repeatedly. Returns the number of reported items. */
function scan(start: string, part: string, times: number): number {
  let items = 0;
  const scanner = new JsonScanner('list', { item: () => items++, value: () => undefined });
  scanner.add({ text: start, problem: null });
  for (let i = 0; i < times; i++) scanner.add({ text: part, problem: null });
  return items;
}

const MIB = 2 ** 20;

test('refuses a value with too many items', () => {
  expect(() => scan('{"a":[', '0,'.repeat(1e5), 81)).toThrow(
    'line 1: the JSON value has more than 8,000,000 items',
  );
});

test('refuses a string that does not end', () => {
  expect(() => scan('[\n{"a":"', 'x'.repeat(MIB), 258)).toThrow(
    'line 2: the JSON value is longer than the limit of 256 MiB',
  );
});

test('a list can be longer than a value', () => {
  const item = `{"a":"${'x'.repeat(MIB)}"},`.padEnd(MIB + 100);
  expect(scan('{"list":[', item, 260)).toBe(260);
});
