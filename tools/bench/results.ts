/**
 * Stored results and their statistics. A scenario has points, and a point has the runs of each system in
 * the order of execution:
 *
 *   { machine: {..}, scenarios: { 'put-100': [{ x: null, runs: { Conclave: [{ perSecond: 24220 }] } }] } }
 */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ROOT, readJson } from '../workspace/files.js';
import type { Manifest } from '../workspace/packages.js';

/** The names of Conclave in the results, when accessed directly and through a gateway. */
export const OURS = 'Conclave';
export const GATEWAY = 'Conclave, gateway';
/** The name of the build that `--against` selects. */
export const BASELINE = 'baseline';

export type Figures = Record<string, number | null>;

export interface Point {
  /** The size that the scenario varies or records, if any. */
  x: number | null;
  runs: Record<string, Figures[]>;
}

export interface Results<P extends Point = Point> {
  /** The hardware, and the versions of Node.js and Conclave, of every scenario. */
  machine: { cpus: number; model: string; memoryGib: number; node: string; conclave: string };
  scenarios: Record<string, P[]>;
}

export interface Spread {
  median: number;
  min: number;
  max: number;
}

export interface Series {
  readonly system: string;
  readonly figure: string;
}

const FIGURE_DIGITS = 4;

export const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** `values` must not be empty. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

/** Returns null unless all values are finite. */
function spreadOf(values: readonly number[]): Spread | null {
  if (values.length === 0 || !values.every(Number.isFinite)) return null;
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) };
}

const valuesOf = (point: Point | undefined, { system, figure }: Series): number[] =>
  point?.runs[system]?.map((run) => run[figure] ?? NaN) ?? [];

/** Summarizes a figure over a system's runs. Returns null if a run did not measure it. */
export function figureOf(point: Point | undefined, system: string, figure: string): Spread | null {
  return spreadOf(valuesOf(point, { system, figure }));
}

/** Summarizes the ratios of paired runs. Returns null if there are none, or one is undefined. */
export function ratioOf(point: Point | undefined, ours: Series, base: Series): Spread | null {
  const divisors = valuesOf(point, base);
  const dividends = valuesOf(point, ours).slice(0, divisors.length);
  return spreadOf(dividends.map((value, i) => value / divisors[i]!));
}

/** Returns the name of the newest etcd in the results. */
export function peerOf({ scenarios }: Pick<Results, 'scenarios'>): string | undefined {
  const names = Object.values(scenarios).flatMap((all) => all.flatMap((p) => Object.keys(p.runs)));
  const etcds = names.filter((name) => name.startsWith('etcd '));
  return etcds.sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))[0];
}

/** Returns empty results for this machine if the file does not exist. */
export function readResults<P extends Point>(file: string): Results<P> {
  if (fs.existsSync(file)) return JSON.parse(fs.readFileSync(file, 'utf8')) as Results<P>;
  return { machine: thisMachine(), scenarios: {} };
}

/** Like `readResults`, but omits the scenarios if they were measured on another machine or version. */
export function readComparable<P extends Point>(
  file: string,
  machine: Results['machine'],
): Results<P> {
  const stored = readResults<P>(file);
  return isDeepStrictEqual(stored.machine, machine) ? stored : { machine, scenarios: {} };
}

function thisMachine(): Results['machine'] {
  return {
    cpus: os.cpus().length,
    model: os.cpus()[0]?.model ?? 'unknown',
    memoryGib: Math.round(os.totalmem() / 2 ** 30),
    node: process.version.slice(1),
    conclave: readJson<Manifest>(ROOT, 'package.json').version,
  };
}

/** Replaces the file atomically. Each scenario has one line, so that a diff shows which changed. */
export function writeResults(file: string, { machine, scenarios }: Results): void {
  const lines = Object.entries(scenarios).map(([id, all]) => `"${id}": ${JSON.stringify(all)}`);
  const text = `{"machine": ${JSON.stringify(machine)}, "scenarios": {\n${lines.join(',\n')}\n}}\n`;
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(`${file}.part`, text);
  fs.renameSync(`${file}.part`, file);
}

/** Adds runs to a results file as they are measured. */
export class ResultsFile<P extends Point = Point> {
  readonly results: Results<P>;
  /** The scenarios and systems that this process has measured. */
  readonly #measured = new Set<string>();

  constructor(readonly file: string) {
    this.results = readComparable<P>(file, thisMachine());
  }

  /**
   * A system's first run in a scenario replaces its runs from earlier processes. Those of other systems
   * stay if they are comparable: their point equals `at`, or differs only in the `x` of a curve.
   */
  record(id: string, at: Omit<P, 'runs'>, system: string, figures: Figures, isCurve = false): void {
    let points = this.results.scenarios[id] ?? [];
    if (!this.#measured.has(`${id} ${system}`)) {
      this.#measured.add(`${id} ${system}`);
      for (const { runs } of points) delete runs[system];
      const isComparable = (point: P): boolean =>
        Object.entries(at).every(([name, value]) => {
          return point[name as keyof P] === value || (name === 'x' && isCurve);
        });
      points = points.filter((point) => isComparable(point) && Object.keys(point.runs).length > 0);
    }
    let point = points.find(({ x }) => x === at.x);
    if (point === undefined) points.push((point = { ...at, runs: {} } as P));
    const rounded = Object.entries(figures).map(([name, value]) => {
      return [name, value === null ? null : Number(value.toPrecision(FIGURE_DIGITS))];
    });
    (point.runs[system] ??= []).push(Object.fromEntries(rounded));
    this.results.scenarios[id] = points.sort((a, b) => a.x! - b.x!);
    writeResults(this.file, this.results);
  }
}
