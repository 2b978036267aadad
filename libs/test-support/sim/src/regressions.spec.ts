/** Replays saved scenarios that once failed. Level 2 is slow, and runs only with `SLOW=1`, as in CI. */
import fs from 'node:fs';
import path from 'node:path';
import * as accidents from './cluster/accidents/index.js';
import * as cluster from './cluster/index.js';
import * as consensus from './consensus/index.js';

const DIRECTORY = path.join(__dirname, '../testdata/regressions');
const NAMES = fs
  .readdirSync(DIRECTORY)
  // `accidents.slow.spec.ts` replays these.
  .filter((name) => !name.startsWith('accidents-'))
  .sort();
const slowTest = process.env['SLOW'] === undefined ? test.skip : test;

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

const KNOWN_FAILURES = [
  [916_877_984, 'a leader is elected after a membership change', consensus],
  [916_912_917, 'a joint configuration with a failed voter ends', consensus],
  [916_869_614, 'all members follow one leader', cluster],
  [916_869_726, 'every revision matches a client operation', cluster],
  [916_870_209, 'an open watcher receives every revision', cluster],
  [916_870_828, 'one copy of the WAL mark remains valid', cluster],
  [916_872_719, 'terms do not decrease during a restore', accidents],
  [916_874_112, 'only a real fork is reported', accidents],
  [916_875_791, 'a member reports a write that only its peer has', accidents],
] as const;

for (const [seed, property, simulator] of KNOWN_FAILURES) {
  slowTest.failing(
    `expected failure: ${property} (seed ${seed})`,
    () => expect(simulator.runScenario(simulator.drawScenario(seed) as never).message).toBe(''),
    180_000,
  );
}
