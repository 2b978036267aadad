import { encodeUtf8 } from '@conclave/base';
import { summarizeChange, summarizeValue } from './change-summary.js';

/** `where: before -> after` */
function summary(before: string | Uint8Array, after: string | Uint8Array): string {
  const [old, now] = [before, after].map((value) => {
    return typeof value === 'string' ? encodeUtf8(value) : value;
  }) as [Uint8Array, Uint8Array];
  const { parts, more } = summarizeChange(old, now);
  const texts = parts.map((part) => `${part.where}: ${part.before} -> ${part.after}`);
  return texts.join('; ') + (more ? '; …' : '');
}

test.each([
  ['the changed JSON field', '{"a":{"b":1,"c":2}}', '{"a":{"b":3,"c":2}}', 'a.b: 1 -> 3'],
  ['added and removed fields', '{"a":1}', '{"b":"x"}', 'a: 1 -> null; b: null -> x'],
  ['a field named like an inherited property', '{}', '{"constructor":1}', 'constructor: null -> 1'],
  ['whole words', 'port 8080 open', 'port 8090 open', 'port : 8080 -> 8090'],
  ['appended text', 'one', 'one two', 'one: null ->  two'],
  ['equal values', 'same', 'same', ''],
])('summarizes %s', (_name, before, after, expected) => {
  expect(summary(before, after)).toBe(expected);
});

test('compares as text if only JSON whitespace changed', () => {
  expect(summary('{"a":1}', '{ "a":1}')).toBe('{: null ->  ');
});

test('limits the number and length of fields', () => {
  const of = (value: string): string => JSON.stringify({ a: value, b: value, c: value, d: value });
  expect(summary(of('1'), of('2'))).toBe('a: 1 -> 2; b: 1 -> 2; c: 1 -> 2; …');
  const [part] = summarizeChange(
    encodeUtf8('{"a":0}'),
    encodeUtf8(`{"a":"${'x'.repeat(999)}"}`),
  ).parts;
  expect(part?.after).toHaveLength(40);
});

test('finds a difference deep inside a long value, with its context', () => {
  const long = 'ä '.repeat(50_000);
  expect(summary(`${long}old end`, `${long}new end`)).toMatch(/^…[ä ]+: old -> new$/);
});

test('does not truncate a value inside a character', () => {
  expect(summarizeValue(encodeUtf8(`a${'ä'.repeat(1_000)}`))).toBe(`a${'ä'.repeat(98)}…`);
  expect(summarizeValue(Uint8Array.of(0xff, 0x61))).toBe('\\xffa');
});

test('preserves all digits of a number above 2^53', () => {
  const [before, after] = ['{"id":9007199254740993}', '{"id":9007199254740995}'];
  expect(summary(before, after)).toContain('9007199254740993 -> 9007199254740995');
});

test('summarizes a Kubernetes Secret by its kind only', () => {
  const secret = (password: string): Uint8Array =>
    encodeUtf8(`{"kind":"Secret","apiVersion":"v1","data":{"password":"${password}"}}`);
  expect(summarizeValue(secret('YQ=='))).toBe('Secret (v1)');
  expect(summarizeChange(secret('YQ=='), secret('Yg==')).parts).toEqual([
    { where: 'Secret (v1)', before: null, after: null },
  ]);
});
