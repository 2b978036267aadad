import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withinContainerMemory } from './container-memory.js';

const MIB = 2 ** 20;
const STOPPED = expect.stringContaining('has almost reached its memory limit');
const v2 = (limit: number | 'max', usedMib: number) => ({
  'memory.max': `${limit}\n`,
  'memory.stat': `anon ${usedMib * MIB}\nfile ${(256 - usedMib) * MIB}\n`,
});
const v1 = (usedMib: number) => ({
  'memory/memory.limit_in_bytes': `${256 * MIB}\n`,
  'memory/memory.stat': `total_cache ${(256 - usedMib) * MIB}\ntotal_rss ${usedMib * MIB}\n`,
});

beforeEach(() => void jest.useFakeTimers({ doNotFake: ['nextTick'] }));
afterEach(() => void jest.useRealTimers());

test.each([
  ['no cgroup', {}, 'done'],
  ['no limit', v2('max', 250), 'done'],
  ['a full page cache in cgroup v2', v2(256 * MIB, 200), 'done'],
  ['a full page cache in cgroup v1', v1(200), 'done'],
  ['little memory left in cgroup v2', v2(256 * MIB, 240), STOPPED],
  ['little memory left in cgroup v1', v1(240), STOPPED],
])('a restore with %s', async (_name, files: Record<string, string>, expected) => {
  const root = fs.mkdtempSync(join(tmpdir(), 'conclave-cgroup-'));
  fs.mkdirSync(join(root, 'memory'));
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(root, name), text);
  const work = new Promise((resolve) => setTimeout(resolve, 100, 'done'));
  const result = withinContainerMemory(work, root).catch(String);
  await jest.advanceTimersByTimeAsync(100);
  fs.rmSync(root, { recursive: true });
  expect(await result).toEqual(expected);
});
