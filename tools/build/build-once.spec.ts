import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildOnce } from './build-once.js';

let directory: string;
let builds: number;

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'build-once-'));
  builds = 0;
});
afterEach(() => fs.rmSync(directory, { recursive: true }));

function build(version = '1'): Promise<void> {
  return buildOnce(join(directory, 'stamp'), version, async () => {
    builds++;
    await fs.promises.writeFile(join(directory, 'file'), '');
    return [join(directory, 'file')];
  });
}

test('concurrent callers share one build', async () => {
  await Promise.all([build(), build()]);
  expect(builds).toBe(1);
});

test('builds again after a change of the version or of a file', async () => {
  await build();
  await build('2');
  fs.utimesSync(join(directory, 'file'), 1, 1);
  await build('2');
  fs.rmSync(join(directory, 'file'));
  await build('2');
  expect(builds).toBe(4);
});

test('ignores the lock of a process that has exited', async () => {
  fs.symlinkSync(String(spawnSync('true').pid), join(directory, 'stamp.lock'));
  await build();
  expect(builds).toBe(1);
});
