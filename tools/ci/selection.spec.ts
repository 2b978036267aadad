import { parse } from 'yaml';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT, listFiles, readJson, readText } from '../workspace/files.js';
import { GATE_FILES } from './gate-files.js';
import { GATE_PARTS, OLDEST_NODE_E2E_TESTS, RUNTIME_UNIT_TESTS } from './gate.js';
import { OLDEST_NODE, SHIPPED_NODE, SMOKE_TESTED_NODES } from './node-versions.js';
import { Pipeline } from './pipeline.js';
import { SEARCHES, exhaustiveFiles, searchFor } from './searches.js';
import { groupParts, selectParts } from './selection.js';

const SPECS = ['libs', 'apps', 'tools/calibration']
  .flatMap((folder) => listFiles(ROOT, folder))
  .filter((file) => file.endsWith('.spec.ts'));

beforeEach(() => void jest.spyOn(process.stdout, 'write').mockReturnValue(true));
afterEach(() => jest.restoreAllMocks());

const names = (...args: string[]) => selectParts(args, {})?.parts.map(({ name }) => name);

test('selects parts and files by name, and rejects an unknown one', () => {
  expect(names('simulation', 'tools/ci/selection.spec.ts')).toEqual(['simulation', 'files']);
  expect(names('--search', 'soak')).toEqual(['soak']);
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

test('only adjacent parts that run in pairs share the machine', () => {
  const parts = selectParts(
    ['--gate', 'e2e', 'storms', 'helm', 'systemd', 'unit', 'compose'],
    {},
  )?.parts;
  const groups = groupParts(parts ?? []).map((group) => group.map(({ name }) => name).join());
  expect(groups).toEqual(['e2e', 'storms', 'helm,systemd', 'unit', 'compose']);
});

test('a complete regular run lists the other parts as skipped', () => {
  expect(selectParts([])?.omitted).toContain('.ci/run --search mutants');
  expect(selectParts([])?.omitted).toContain('.ci/run --gate repetitions');
  expect(selectParts(['--search'])?.omitted).toEqual([]);
});

test.each([
  [[], /skipped: compose: set DOCKER_HOST to [^]*\n0 passed, 0 failed, 1 skipped$/],
  [['--no-skip'], /failed: compose: set DOCKER_HOST to [^]*\n0 passed, 1 failed, 0 skipped$/],
])('a part that cannot run reports the reason (flags: %j)', async (flags, expected) => {
  const pipeline = new Pipeline(new TestWorkspace().root, []);
  await selectParts(['--search', 'compose', ...flags], {})?.parts[0]?.run(pipeline);
  expect(pipeline.finish().summary).toMatch(expected);
});

test('a search takes new seeds until its time is spent, and restores the first', () => {
  process.env['FRESH_SEED'] = '7';
  jest.spyOn(console, 'log').mockReturnValue();
  const seeds: unknown[] = [];
  jest.spyOn(Date, 'now').mockImplementation(() => seeds.length * 25 * 60_000);
  searchFor(60, () => seeds.push(process.env['FRESH_SEED']));
  expect(seeds).toEqual(['7', '8', '9']);
  expect(process.env['FRESH_SEED']).toBe('7');
});

test("every end-to-end test file and each of the gate's files is in exactly one part", async () => {
  const pipeline = new Pipeline(ROOT, []);
  jest.spyOn(pipeline, 'once').mockReturnValue();
  const runs = jest.spyOn(pipeline, 'jest').mockReturnValue([]);
  const commands = jest.spyOn(pipeline, 'concurrentCommand').mockResolvedValue();
  for (const part of GATE_PARTS) {
    if (['e2e', 'repetitions', 'leaks'].includes(part.name)) await part.run(pipeline);
  }
  const selected = [
    ...runs.mock.calls.flatMap(([, { args }]) => args),
    ...commands.mock.calls.map(([line]) => line.split(' ').at(-1)),
  ];
  const expected = SPECS.filter(
    (file) => file.startsWith('apps/e2e/') || GATE_FILES.includes(file),
  );
  expect(selected.sort()).toEqual(expected.sort());
});

test.each([...RUNTIME_UNIT_TESTS, ...OLDEST_NODE_E2E_TESTS])('%s matches a file', (pattern) => {
  expect(SPECS).toContainEqual(expect.stringContaining(pattern));
});

test('the exhaustive part finds the tests that run a sample', () => {
  expect(exhaustiveFiles()).toContainEqual(expect.stringContaining('crash-points'));
});

test('the nightly workflow runs every search', () => {
  type Workflow = { jobs: Record<string, { strategy: { matrix: { part: string[] } } }> };
  const { jobs } = parse(readText(ROOT, '.github/workflows/nightly.yml')) as Workflow;
  const parts = Object.values(jobs).flatMap(({ strategy }) => strategy.matrix.part);
  const searches = parts.filter((part) => part.startsWith('--search '));
  expect(searches).toEqual(SEARCHES.map(({ name }) => `--search ${name}`));
});

test('engines names exactly the Node.js versions that the gate tests', () => {
  const { engines } = readJson<{ engines: { node: string } }>(ROOT, 'package.json');
  const majors = engines.node.split(' || ').map((range) => Number(/^\^(\d+)\./.exec(range)?.[1]));
  expect(majors).toEqual([OLDEST_NODE, SHIPPED_NODE, ...SMOKE_TESTED_NODES].sort((a, b) => a - b));
});
