/** `.ci/run`: `npm test` with the slow tests, simulations with new seeds, and the end-to-end tests. */
import { ROOT } from '../workspace/files.js';
import { Pipeline } from './pipeline.js';
import { NODE_24_PREFIX, installCondaPackages, installDebianPackages } from './prerequisites.js';
import { sourceSeed } from './source-seed.js';

// Random tests use this seed. To repeat one of them, pass the value as SEED.
const seed = process.env['FRESH_SEED'] ?? String(sourceSeed(ROOT));
console.log(`FRESH_SEED=${seed}`);
Object.assign(process.env, {
  CI: 'true',
  FRESH_SEED: seed,
  NODE_24: `${NODE_24_PREFIX}/bin/node`,
  REQUIRE_PREREQUISITES: '1',
  SLOW: '1',
});

// A cached result would not show that this run passed.
const pipeline = new Pipeline(ROOT, ['--skip-nx-cache']);
pipeline.step('install Debian packages', installDebianPackages);
pipeline.step('install conda-forge packages', installCondaPackages);
pipeline.checkAndTest();
const SIMULATIONS = [
  'level-1',
  'level-2',
  'failovers',
  'auto-join',
  'accidents',
  'recoveries',
  'crash-points',
  'regressions',
  'fuzz',
  'determinism',
  'mutants',
];
for (const configuration of SIMULATIONS) {
  pipeline.nx(`simulation: ${configuration}`, 'run', `conclave:simulate:${configuration}`);
}
pipeline.tests('end-to-end tests', 'e2e');
pipeline.nx('tests on Node.js 24', 'run', 'conclave:node-24');
const { summary, exitCode } = pipeline.finish();
console.log(summary);
process.exitCode = exitCode;
