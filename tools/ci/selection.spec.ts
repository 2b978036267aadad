import { parse } from 'yaml';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT, listFiles, readJson, readText } from '../workspace/files.js';
import { LONG_PARTS, exhaustiveFiles } from './long-parts.js';
import { OLDEST_NODE, SHIPPED_NODE, SMOKE_TESTED_NODES } from './node-versions.js';
import { OLDEST_NODE_E2E_TESTS, PARTS, RUNTIME_UNIT_TESTS } from './parts.js';
import { Pipeline } from './pipeline.js';
import { selectParts } from './selection.js';

const SPECS = ['libs', 'apps']
  .flatMap((folder) => listFiles(ROOT, folder))
  .filter((file) => file.endsWith('.spec.ts'));

beforeEach(() => void jest.spyOn(process.stdout, 'write').mockReturnValue(true));
afterEach(() => jest.restoreAllMocks());

const names = (...args: string[]) => selectParts(args, {})?.parts.map(({ name }) => name);

test('selects parts and files by name, and rejects an unknown one', () => {
  expect(names('simulation', 'tools/ci/selection.spec.ts')).toEqual(['simulation', 'files']);
  expect(names('--long', 'soak')).toEqual(['soak']);
  expect(() => names('soak')).toThrow('unknown part "soak"');
  expect(() => names('none.spec.ts')).toThrow('none.spec.ts does not exist');
});

test('the gate includes the regular parts, and fails a part that cannot run', async () => {
  expect(names('--gate')).toEqual(expect.arrayContaining([...(names() ?? []), 'storms']));
  const pipeline = new Pipeline(new TestWorkspace().root, []);
  const [helm] = selectParts(['--gate', 'helm'], {})?.parts ?? [];
  expect(await pipeline.part('helm', () => helm?.run(pipeline))).toMatchObject({
    hasPassed: false,
  });
});

test('a complete regular run lists the long parts as skipped', () => {
  expect(selectParts([])?.omitted).toContain('.ci/run --long mutants');
  expect(selectParts(['--long'])?.omitted).toEqual([]);
});

test.each([
  [[], /skipped: compose: set DOCKER_HOST to [^]*\n0 passed, 0 failed, 1 skipped$/],
  [['--no-skip'], /failed: compose: set DOCKER_HOST to [^]*\n0 passed, 1 failed, 0 skipped$/],
])('a part that cannot run reports the reason (flags: %j)', async (flags, expected) => {
  const pipeline = new Pipeline(new TestWorkspace().root, []);
  await selectParts(['--long', 'compose', ...flags], {})?.parts[0]?.run(pipeline);
  expect(pipeline.finish().summary).toMatch(expected);
});

test('every end-to-end test file is in exactly one part', async () => {
  const pipeline = new Pipeline(ROOT, []);
  jest.spyOn(pipeline, 'once').mockReturnValue();
  const runs = jest.spyOn(pipeline, 'jest').mockReturnValue([]);
  for (const part of PARTS) if (part.name.startsWith('e2e-')) await part.run(pipeline);
  const patterns = runs.mock.calls.flatMap(([, { args }]) => args);
  const files = SPECS.filter((file) => file.startsWith('apps/e2e/'));
  const selected = patterns.flatMap((pattern) => files.filter((file) => file.includes(pattern)));
  expect(selected.sort()).toEqual(files.sort());
});

test.each([...RUNTIME_UNIT_TESTS, ...OLDEST_NODE_E2E_TESTS])('%s matches a file', (pattern) => {
  expect(SPECS).toContainEqual(expect.stringContaining(pattern));
});

test('the exhaustive part finds the tests that run a sample', () => {
  expect(exhaustiveFiles()).toContainEqual(expect.stringContaining('crash-points'));
});

test('the nightly workflow runs every long part', () => {
  type Workflow = { jobs: Record<string, { strategy: { matrix: { part: string[] } } }> };
  const { jobs } = parse(readText(ROOT, '.github/workflows/nightly.yml')) as Workflow;
  const parts = Object.values(jobs).flatMap(({ strategy }) => strategy.matrix.part);
  expect(parts).toEqual(LONG_PARTS.map(({ name }) => name));
});

test('engines names exactly the Node.js versions that CI tests', () => {
  const { engines } = readJson<{ engines: { node: string } }>(ROOT, 'package.json');
  const majors = engines.node.split(' || ').map((range) => Number(/^\^(\d+)\./.exec(range)?.[1]));
  expect(majors).toEqual([OLDEST_NODE, SHIPPED_NODE, ...SMOKE_TESTED_NODES].sort((a, b) => a - b));
});
