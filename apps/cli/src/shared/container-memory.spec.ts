import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { useOwnFakeTimers } from '@conclave/testkit/fake-timers';
import { watchContainerMemory } from './container-memory.js';

const MIB = 2 ** 20;
const v2 = (limit: number | 'max', usedMib: number) => ({
  'memory.max': `${limit}\n`,
  'memory.stat': `anon ${usedMib * MIB}\nfile ${(256 - usedMib) * MIB}\n`,
});
const v1 = (usedMib: number) => ({
  'memory/memory.limit_in_bytes': `${256 * MIB}\n`,
  'memory/memory.stat': `total_cache ${(256 - usedMib) * MIB}\ntotal_rss ${usedMib * MIB}\n`,
});

beforeEach(() => useOwnFakeTimers({ doNotFake: ['nextTick'] }));
afterEach(() => void jest.useRealTimers());

let root: string;
beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'conclave-cgroup-'));
  fs.mkdirSync(join(root, 'memory'));
});
afterEach(() => fs.rmSync(root, { recursive: true }));

type Files = Record<string, string>;

function write(files: Files): void {
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(root, name), text);
}

test.each<[name: string, before: Files, during: Files, events: string[]]>([
  ['no cgroup', {}, {}, ['work']],
  ['no limit', v2('max', 250), {}, ['work']],
  ['a full page cache in cgroup v2', v2(256 * MIB, 200), {}, ['work']],
  ['a full page cache in cgroup v1', v1(200), {}, ['work']],
  ['growth in cgroup v2', v2(256 * MIB, 200), v2(256 * MIB, 240), ['work', 'full']],
  ['growth in cgroup v1', v1(200), v1(240), ['work', 'full']],
  ['little memory from the start', v1(240), {}, ['full', 'work']],
])('a command with %s', async (_name, before, during, expected) => {
  const events = new Set<string>();
  write(before);
  const work = async (): Promise<void> => {
    events.add('work');
    write(during);
    await jest.advanceTimersByTimeAsync(100);
  };
  await watchContainerMemory(root, work, () => events.add('full'));
  expect([...events]).toEqual(expected);
  expect(jest.getTimerCount()).toBe(0);
});
