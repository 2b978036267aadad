/** Replays saved scenarios that once failed. Level 2 is slow, and runs only with `SLOW=1`, as in CI. */
import fs from 'node:fs';
import path from 'node:path';
import { requiring } from '@conclave/testkit/prerequisites';
import * as cluster from './cluster/index.js';
import * as consensus from './consensus/index.js';

const DIRECTORY = path.join(__dirname, '../testdata/regressions');
const NAMES = fs
  .readdirSync(DIRECTORY)
  // `accidents.slow.spec.ts` replays these.
  .filter((name) => !name.startsWith('accidents-'))
  .sort();
const slowTest = requiring(test, 'SLOW=1', process.env['SLOW'] !== undefined);

for (const name of NAMES) {
  const isLevel2 = name.startsWith('l2-');
  (isLevel2 ? slowTest : test)(
    `${name} passes`,
    () => {
      const scenario = JSON.parse(fs.readFileSync(path.join(DIRECTORY, name), 'utf8'));
      const { exitCode, message } = (isLevel2 ? cluster : consensus).runScenario(scenario);
      expect({ exitCode, message }).toEqual({ exitCode: 0, message: '' });
    },
    180_000,
  );
}

// A peer's clock that is 8% slow adds 80 ms to a stamp that it holds for a second (ADR 19).
slowTest(
  'expected failure: clock drift keeps leadership from the member with the highest priority',
  () => {
    const name = '../known-failures/l2-clock-drift-counts-as-delay.json';
    const scenario = JSON.parse(fs.readFileSync(path.join(DIRECTORY, name), 'utf8'));
    expect(cluster.runScenario(scenario).message).toContain('until the best voter leads');
  },
  180_000,
);
