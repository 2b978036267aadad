import { spawnSync } from 'node:child_process';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT, listFiles } from '../workspace/files.js';
import { SCRIPTS_FOLDER } from './scripts.js';

/** Almost every scenario of a restart detects this mutant. */
const MUTANT = ['--mutant', '236'];

function simulate(...flags: string[]): { status: number | null; stdout: string } {
  const env = { ...process.env, FRESH_SEED: '1' };
  const args = ['tools/run.cjs', 'tools/sim/main.ts', ...flags];
  return spawnSync(process.execPath, args, { cwd: ROOT, env, encoding: 'utf8' });
}

test('--fresh prints its seeds, and saves a failure as a script that repeats it', () => {
  const { root } = new TestWorkspace();
  const search = simulate(...MUTANT, '--fresh', '--seeds=3', '--workers=1', '--failures', root);
  expect(search.stdout).toContain('fresh seeds: --from 1001000 --seeds 3');
  const [, seed, result = ''] = /^seed (\d+): (.*hash \w+)$/m.exec(search.stdout) ?? [];
  const [file] = listFiles(root, SCRIPTS_FOLDER);
  expect(file).toContain(`/accidents-seed-${seed}-`);
  const replay = simulate(...MUTANT, '--script', `${root}/${file}`);
  expect(replay).toMatchObject({ status: search.status, stdout: expect.stringContaining(result) });
}, 180_000);
