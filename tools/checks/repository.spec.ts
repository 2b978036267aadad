import { spawnSync } from 'node:child_process';
import type { LockFile } from '../generate/workspace-files.js';
import { ROOT, readJson } from '../workspace/files.js';

test('the lock file contains no registry URLs', () => {
  const { packages } = readJson<LockFile>(ROOT, 'package-lock.json');
  expect(Object.values(packages).filter(({ resolved }) => resolved?.includes(':'))).toEqual([]);
});

test('every simulator mutant applies to the current sources', () => {
  const script = `import fs from 'node:fs';
    import { patched } from './tools/sim/build.mjs';
    import { MUTANTS } from './tools/sim/mutants/index.mjs';
    for (const { patches } of MUTANTS) {
      for (const file of new Set(patches.map((patch) => patch.file))) {
        patched(fs.readFileSync(file, 'utf8'), patches.filter((patch) => patch.file === file));
      }
    }`;
  const run = spawnSync(process.execPath, ['--input-type=module', '-e', script], { cwd: ROOT });
  expect(run.stderr.toString()).toBe('');
});
