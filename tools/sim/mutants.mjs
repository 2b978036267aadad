// Applies each mutant in turn and counts the seeds until a checker detects it.
//   npm run sim:mutants [-- --only 1,8,15] [--level 1] [--from 1] [--workers 2]
import { parseArgs } from 'node:util';
import { ENTRIES, bundleSimulator } from './build.mjs';
import { MUTANTS } from './mutants/index.mjs';
import { runSeeds } from './pool.mjs';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    level: { type: 'string' },
    from: { type: 'string', default: '1' },
    workers: { type: 'string', default: '2' },
  },
});

const STALE_NAME = /is not (defined|a function)/;

const only = values.only === undefined ? null : new Set(values.only.split(','));
const from = Number(values.from);
const chosen = MUTANTS.filter(
  ({ id, level }) => (only === null || only.has(id)) && (values.level ?? level) === level,
);
const needed = [];
let survivors = 0;
console.log('mutant | level | bug | seeds needed | limit | detected by');
for (const mutant of chosen) {
  const result = await findFailure(mutant);
  if (result.seeds === 0) survivors++;
  else needed.push(result.seeds);
  const seeds = result.seeds === 0 ? 'SURVIVED' : result.seeds;
  console.log(
    `${mutant.id} | ${mutant.level} | ${mutant.what} | ${seeds} | ${mutant.limit} | ${result.rule}`,
  );
}
needed.sort((a, b) => a - b);
console.log(
  `${needed.length} of ${chosen.length} killed, median ${needed[needed.length >> 1] ?? '-'} seeds, ` +
    `from seed ${from}`,
);
process.exitCode = survivors === 0 ? 0 : 1;

/** Returns the number of seeds up to the first failure, or 0 if none fails within the limit. */
async function findFailure({ level, patches, limit, draw = {} }) {
  const { outfile, remove } = await bundleSimulator(ENTRIES[level], patches);
  let first = Infinity;
  let rule = '';
  let stale = null;
  try {
    await runSeeds({
      bundle: outfile,
      from,
      to: from + limit,
      workers: Number(values.workers),
      options: { durationMsMax: 10_000, ...draw },
      // Even on a busy machine, only a scenario that never ends takes this long.
      hangMs: 300_000,
      onSeed({ seed, exitCode, rule: seen, message }) {
        // A patch that uses a name that no longer exists crashes without testing any checker.
        if (STALE_NAME.test(message)) stale = message;
        if (exitCode !== 0 && seed < first) {
          first = seed;
          rule = seen;
        }
        return first !== Infinity;
      },
    });
  } finally {
    remove();
  }
  if (stale !== null) return { seeds: 0, rule: `INVALID PATCH: ${stale}` };
  return { seeds: first === Infinity ? 0 : first - from + 1, rule };
}
