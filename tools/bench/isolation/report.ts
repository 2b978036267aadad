/** Generates the isolation section of the benchmarks page. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { cell } from '../kubernetes/report.js';
import { digits, head, machineLine, putPart, row, whole } from '../report/page.cjs';
import { type Point, type Results, etcdsOf, figureOf, textOf } from '../report/results.cjs';
import { GATEWAY, OURS } from '../report/scenarios.cjs';
import {
  type FigureText,
  MEMORY_MIB_MAX,
  SCENARIOS,
  type Scenario,
  TRIAL_MS_MAX,
} from './scenarios.js';

const BEGIN = '<!-- isolation: written by `npm run bench -- isolation --from FILE` -->';
const END = '<!-- end of isolation -->';

/** `x` is the value of `--scale`. */
export interface IsolationPoint extends Point {
  members: number;
}

const COLUMNS: readonly (readonly [figure: string, title: string, format: typeof whole])[] = [
  ['errors', 'Errors', whole],
  ['lostLeases', 'Lost leases', whole],
  ['elections', 'Elections', whole],
  ['p99Ms', 'p99 (ms)', digits],
  ['p99Ratio', 'p99 / quiet', digits],
  ['longestMs', 'Longest wait (ms)', whole],
  ['memoryMib', 'Memory (MiB)', whole],
];
const FAILURES = {
  outOfMemory: `exceeded ${MEMORY_MIB_MAX / 1_024} GiB`,
  timedOut: `exceeded ${TRIAL_MS_MAX / 1_000} s`,
  failed: 'failed',
};

export function table(results: Results<IsolationPoint>): string[] {
  const lines = head('Scenario', 'System', ...COLUMNS.map(([, title]) => title), 'Outcome');
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    const point = results.scenarios[name]?.[0];
    if (point === undefined) continue;
    const isStandard = point.x === 1 && point.members === 3;
    const size = isStandard ? '' : ` (\`--scale ${point.x} --members ${point.members}\`)`;
    const systems = [OURS, GATEWAY, ...etcdsOf(results)].filter((system) => system in point.runs);
    systems.forEach((system, i) => {
      lines.push(
        row(i === 0 ? scenario.title + size : '', system, ...cells(scenario, point, system)),
      );
    });
  }
  return lines;
}

/** The figures come from the rounds that completed. The last cell counts the others. */
function cells(scenario: Scenario, point: Point, system: string): string[] {
  const runs = point.runs[system]!;
  const completed = runs.filter((run) => 'p99Ms' in run);
  const text: FigureText = (figure, format) =>
    cell(figureOf({ ...point, runs: { [system]: completed } }, system, figure), format) || null;
  const failures = Object.entries(FAILURES).flatMap(([figure, description]) => {
    const count = runs.filter((run) => figure in run).length;
    return count === 0 ? [] : [`${description} in ${count} of ${runs.length} rounds`];
  });
  const outcome = [...(completed.length > 0 ? [scenario.outcome(text)] : []), ...failures];
  return [...COLUMNS.map(([figure, , format]) => text(figure, format) ?? ''), outcome.join('; ')];
}

/** Stores `results` in the manual in `docs`, and rewrites the table. */
export function publish(results: Results<IsolationPoint>, docs: string): void {
  fs.writeFileSync(path.join(docs, 'reference/benchmarks/isolation.json'), textOf(results));
  const page = path.join(docs, 'reference/benchmarks.md');
  const part = [machineLine(results), '', ...table(results)];
  fs.writeFileSync(page, putPart(fs.readFileSync(page, 'utf8'), part, BEGIN, END));
}
