import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { MemoryGuard } from './memory-guard.js';

const MIB = 1024 * 1024;
/** Allocates 1 MiB per millisecond, and exits at 1 GiB. */
const GROWING = `const all = [];
  setInterval(() => all.push(Buffer.alloc(${MIB}, 1)) < 1024 || process.exit(), 1)`;
const testOnLinux = linuxOnly(test);

testOnLinux('kills a child before the two processes reach the limit', async () => {
  const memberBytes = 300 * MIB;
  const rss = jest.spyOn(process.memoryUsage, 'rss').mockReturnValue(memberBytes);
  const guard = new MemoryGuard(512 * MIB);
  const child = spawn(process.execPath, ['-e', GROWING]);
  const use = guard.watch(child);
  expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
  guard.unwatch(child);
  rss.mockRestore();
  expect(use.isExceeded).toBe(true);
  expect(use.peakBytes).toBeGreaterThan(460 * MIB);
});
