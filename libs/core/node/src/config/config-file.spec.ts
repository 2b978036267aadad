import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readNodeSettings } from './load-config.js';

const MIB = 2 ** 20;
const directory = mkdtempSync(join(tmpdir(), 'conclave-config-'));
afterAll(() => rmSync(directory, { recursive: true }));

function read(text: string): ReturnType<typeof readNodeSettings> {
  const file = join(directory, 'member.yml');
  writeFileSync(file, text);
  return readNodeSettings(['--config-file', file], {}, []);
}

/** Each level merges the previous one ten times. */
function merges(levels: number): string {
  const level = (_: unknown, i: number): string =>
    `x-${i + 1}: &a${i + 1} {<<: [${Array(10).fill(`*a${i}`).join()}]}\n`;
  return `x-0: &a0 {name: m1}\n${Array.from({ length: levels }, level).join('')}<<: *a${levels}\n`;
}

test.each([
  ['exceeds the limit of 1 MiB', '#'.repeat(MIB + 1)],
  ['more than 32 levels of nesting', `x: ${'['.repeat(40)}${']'.repeat(40)}`],
  ['the aliases expand to too much data', merges(5)],
  ['an anchor must come before its alias', 'x: &a {y: {<<: *a}}'],
  ['more than 100 YAML documents', '---\n'.repeat(101)],
])('refuses a file for good: %s', (problem, text) => {
  const result = read(text);
  expect(JSON.stringify(result)).toContain(problem);
  expect(result).toMatchObject({ type: 'error' });
  expect(result).not.toMatchObject({ isTransient: true });
});

test.each([
  ['1 MiB', 'name: m1\n'.padEnd(MIB, '#')],
  ['nesting', `name: m1\nx: ${'['.repeat(20)}${']'.repeat(20)}`],
  ['merges', merges(2)],
  ['an anchor that is defined again', 'x: &a m0\ny: &a m1\nname: *a'],
])('reads a file with %s', (_, text) => {
  expect(read(text)).toMatchObject({ type: 'read', settings: new Map([['name', 'm1']]) });
});
