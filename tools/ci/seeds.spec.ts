import * as fs from 'node:fs';
import * as path from 'node:path';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT, listFiles, readText } from '../workspace/files.js';
import { SEARCHES, randomFiles } from './searches.js';
import { PARTS, type Part } from './parts.js';
import { Pipeline } from './pipeline.js';
import { FAILURES_FOLDER, chooseSeed } from './seeds.js';

const UNIT_FILE = 'libs/core/a.prop.spec.ts';
const END_TO_END_FILE = 'apps/e2e/src/api/a.spec.ts';

beforeEach(() => {
  jest.spyOn(console, 'log').mockReturnValue();
  jest.replaceProperty(process, 'env', { ...process.env });
});
afterEach(() => jest.restoreAllMocks());

/** Runs a part without its programs. The files in `failing` fail, and so does every command. */
async function runPart(parts: readonly Part[], name: string, root: string, failing: string[] = []) {
  const pipeline = new Pipeline(root, []);
  jest.spyOn(pipeline, 'once').mockReturnValue();
  const runs = jest.spyOn(pipeline, 'jest').mockReturnValue(failing);
  const commands = jest.spyOn(pipeline, 'command').mockReturnValue(false);
  // Any stage uses up the time of a search.
  const stages = (): number => runs.mock.calls.length + commands.mock.calls.length;
  jest.spyOn(Date, 'now').mockImplementation(() => stages() * 86_400_000);
  await parts.find((part) => part.name === name)?.run(pipeline);
  return { runs: runs.mock.calls.map(([, run]) => run), commands: commands.mock.calls };
}

test('a regular run has no fresh seed, even if the caller has set one', () => {
  const env = { FRESH_SEED: '7' };
  chooseSeed(false, env);
  expect(env).toEqual({});
});

test('a search prints its seed, which is new unless the caller has set one', () => {
  const seeds = Array.from({ length: 5 }, () => {
    const env: NodeJS.ProcessEnv = {};
    chooseSeed(true, env);
    expect(console.log).toHaveBeenLastCalledWith(`FRESH_SEED=${env['FRESH_SEED']}`);
    return env['FRESH_SEED'];
  });
  expect(new Set(seeds).size).toBeGreaterThan(1);
  chooseSeed(true, { FRESH_SEED: '7' });
  expect(console.log).toHaveBeenLastCalledWith('FRESH_SEED=7');
});

test('the failures of a search are repeated by a regular run once they are copied', async () => {
  const { root } = new TestWorkspace();
  process.env['FRESH_SEED'] = '7';
  await runPart(SEARCHES, 'exhaustive', root, [UNIT_FILE]);
  await runPart(SEARCHES, 'random-tests', root, [END_TO_END_FILE]);
  await runPart(SEARCHES, 'extreme', root);
  chooseSeed(false, process.env);
  expect(await runPart(PARTS, 'saved-seeds', root)).toEqual({ runs: [], commands: [] });

  fs.cpSync(path.join(root, FAILURES_FOLDER), root, { recursive: true });
  fs.rmSync(path.join(root, FAILURES_FOLDER), { recursive: true });
  expect(await runPart(PARTS, 'saved-seeds', root, [UNIT_FILE])).toMatchObject({
    runs: [
      { args: [END_TO_END_FILE], env: { FRESH_SEED: '7', CONCLAVE_E2E: '1' } },
      { args: [UNIT_FILE], env: { FRESH_SEED: '7', ALL: '1' } },
    ],
    commands: [['npm run -s extreme', { FRESH_SEED: '7' }]],
  });
  expect(listFiles(root, FAILURES_FOLDER)).toEqual([]);
});

test('the search finds the random tests', () => {
  expect(randomFiles()).toContain('apps/e2e/src/api/store-differential.spec.ts');
  expect(randomFiles()).toContain('libs/core/transport/grpc/src/server/differential.slow.spec.ts');
});

test('the regular simulations use no fresh seeds, and those of the search do', async () => {
  const pipeline = new Pipeline(ROOT, []);
  jest.spyOn(pipeline, 'once').mockReturnValue();
  const commands = jest.spyOn(pipeline, 'concurrentCommand').mockResolvedValue();
  await PARTS.find(({ name }) => name === 'simulation')?.run(pipeline);
  expect(commands.mock.calls.map(([line]) => line).join()).toMatch(/^(?!.*--fresh).*--seeds/);
  expect((await runPart(SEARCHES, 'simulations', ROOT)).commands[0]?.[0]).toContain('--fresh');
});

test('no test takes its seed from the clock or from the system', () => {
  const unfixed = /seed\w* = [^;]*(Date\.now|Math\.random|randomInt)\(/i;
  const files = ['libs', 'apps', 'tools']
    .flatMap((folder) => listFiles(ROOT, folder))
    .filter((file) => file.endsWith('.spec.ts') && unfixed.test(readText(ROOT, file)));
  expect(files).toEqual([]);
});
