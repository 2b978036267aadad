// The `report` command: runs the scenarios, then updates the benchmarks page, its plots and the raw
// results.
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import baseline from './baseline.cjs';
import page from './page.cjs';
import results from './results.cjs';
import rows from './rows.cjs';
import { measureAll } from './runner.mjs';
import scenarios from './scenarios.cjs';

const { putPart, writePart, writePlots } = page;
const docs = fileURLToPath(new URL('../../../docs/reference', import.meta.url));

/**
 * Returns `{figures, lines}` and passes a cleanup function to `onStart`. A quick run writes
 * documentation only if `--docs` is set.
 */
export async function report(options, log, onStart) {
  const folder = options.docs || docs;
  const figures = await resultsOf(folder, options, log, onStart);
  const text = results.textOf(figures);
  if (options.results !== '') fs.writeFileSync(options.results, text);
  if (options.against !== '') return { figures, lines: baseline.baselineTable(figures) };
  const part = writePart(figures);
  if (options.docs !== '' || !options.quick) {
    const files = { 'results.json': text, ...writePlots(figures) };
    for (const [name, bytes] of Object.entries(files)) {
      fs.mkdirSync(path.join(folder, 'benchmarks'), { recursive: true });
      fs.writeFileSync(path.join(folder, 'benchmarks', name), bytes);
    }
    const file = path.join(folder, 'benchmarks.md');
    fs.writeFileSync(file, putPart(fs.readFileSync(file, 'utf8'), part));
  }
  return { figures, lines: part };
}

/**
 * Loads the results from `--from`, or measures them. A partial run is merged into the saved
 * results.
 */
async function resultsOf(folder, options, log, onStart) {
  if (options.from !== '') return JSON.parse(fs.readFileSync(options.from, 'utf8'));
  const requested =
    options.only ?? (options.against === '' ? scenarios.SCENARIOS : rows.ROWS).map(({ id }) => id);
  const scenarioOf = (id) => rows.ROWS.find((row) => row.id === id)?.scenario ?? id;
  const now = await measureAll(requested.map(scenarioOf), options, log, onStart);
  if (now.failed.length > 0) process.exitCode = 1;
  if (options.against !== '') return now.results;
  const isComplete = options.only === null && now.failed.length === 0;
  const kept = isComplete ? null : read(folder, 'benchmarks/results.json');
  return kept === null ? now.results : results.merge(JSON.parse(kept), now.results);
}

function read(folder, name) {
  const file = path.join(folder, name);
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : null;
}
