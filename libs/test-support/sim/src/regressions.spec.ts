/** Replays saved scenarios that once failed. Level 2 is slow, and runs only with `ALL=1`, as in CI. */
import fs from 'node:fs';
import path from 'node:path';
import * as cluster from './cluster/index.js';
import * as consensus from './consensus/index.js';

const DIRECTORY = path.join(__dirname, '../testdata/regressions');
const NAMES = fs
  .readdirSync(DIRECTORY)
  // `accidents.slow.spec.ts` replays these.
  .filter((name) => !name.startsWith('accidents-'))
  .filter((name) => process.env['ALL'] !== undefined || !name.startsWith('l2-'));

test.each(NAMES.sort())(
  '%s passes',
  (name) => {
    const scenario = JSON.parse(fs.readFileSync(path.join(DIRECTORY, name), 'utf8'));
    const { runScenario } = name.startsWith('l2-') ? cluster : consensus;
    const { exitCode, message } = runScenario(scenario);
    expect({ exitCode, message }).toEqual({ exitCode: 0, message: '' });
  },
  180_000,
);
