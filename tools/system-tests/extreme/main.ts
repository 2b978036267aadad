/** Implements `npm run extreme`, which runs each shape at sizes N and 10 N and compares the work. */
import { parseArgs } from 'node:util';
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { METHOD_ROWS } from '@conclave/wire';
import { countedRun, startCounting } from './counted-run.js';
import { SHAPES } from '../../../apps/e2e/src/testing/extreme/shapes.js';
import { timedRun } from '../../../apps/e2e/src/testing/extreme/timed-run.js';

const USAGE = 'usage: npm run extreme -- [--quick [--single]] [--shape REGEXP] [--seed S]';
/** Ten, with a margin for the logarithmic factor of sorting and of trees. */
const RATIO_MAX = 20;

/** `noise` is the least work that can be measured. */
const TIMED = { run: timedRun, scale: (size: number) => size, unit: 'ms of CPU', noise: 200 };
const COUNTED = {
  run: countedRun,
  scale: (size: number) => Math.min(size / 10, 200),
  unit: 'blocks',
  noise: 1,
};

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean' },
      single: { type: 'boolean' },
      shape: { type: 'string' },
      seed: { type: 'string' },
    },
  });
  const isQuick = values.quick === true;
  const isSingle = values.single === true;
  if (isSingle && !isQuick) throw new Error('--single requires --quick');
  const seed = Number(values.seed ?? testSeed(process.env));
  const pattern = new RegExp(values.shape ?? '');
  const shapes = SHAPES.filter((one) => pattern.test(one.name) && (isQuick || !one.isInternal));
  if (shapes.length === 0) throw new Error(`no shape matches ${pattern}`);
  if (!Number.isSafeInteger(seed)) throw new Error(`--seed must be an integer, got ${seed}`);
  console.log(`extreme requests: seed ${seed}`);
  if (isQuick) await startCounting();
  const { run, scale, unit, noise } = isQuick ? COUNTED : TIMED;
  const called = new Set<string>();
  const failed: string[] = [];
  for (const shape of shapes) {
    const n = scale(shape.size);
    const small = await run(shape, n, new Random(seed), isSingle);
    const large = await run(shape, 10 * n, new Random(seed), isSingle);
    for (const path of large.called) called.add(path);
    const ratio = large.work / Math.max(small.work, noise);
    const failures = new Set([...small.failures, ...large.failures]);
    if (ratio > RATIO_MAX) failures.add(`more than ${RATIO_MAX} times the work`);
    if (failures.size > 0) failed.push(shape.name);
    console.log(
      `${failures.size > 0 ? 'FAIL' : 'ok  '} ${shape.name}, N = ${n}: ${ratio.toFixed(1)} times ` +
        `(${small.work} and ${large.work} ${unit}), ${large.detail}`,
    );
    for (const failure of failures) console.log(`       ${failure}`);
  }
  if (isQuick && values.shape === undefined) {
    for (const { path } of METHOD_ROWS)
      if (!called.has(path)) failed.push(`no shape calls ${path}`);
  }
  if (failed.length > 0) console.log(`FAILED, seed ${seed}: ${failed.join(', ')}`);
  return failed.length > 0 ? 1 : 0;
}

main().then(
  (code) => process.exit(code),
  (error: Error) => {
    console.error(`${error.message}\n${USAGE}`);
    process.exit(2);
  },
);
