/**
 * Saves results in the format of ../report/results.cjs. A scenario is one phase of one profile, such as
 * `5k-nodes/list`, and the `x` of a point is the number of pods.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type Figures,
  type Point,
  type Results,
  machineOf,
  rounded,
  textOf,
} from '../report/results.cjs';

export interface SizedPoint extends Point {
  nodes: number;
  podBytes: number;
}

export type KubernetesResults = Results<SizedPoint>;

export function readResults<P extends Point = SizedPoint>(file: string): Results<P> {
  return JSON.parse(fs.readFileSync(file, 'utf8')) as Results<P>;
}

export class ResultsFile<P extends Point = SizedPoint> {
  readonly results: Results<P>;
  readonly #file: string;
  /** The scenarios and systems that this process has measured. */
  readonly #measured = new Set<string>();

  constructor(file: string) {
    this.#file = file;
    const scenarios = fs.existsSync(file) ? readResults<P>(file).scenarios : {};
    this.results = { machine: machineOf(), scenarios };
    fs.mkdirSync(path.dirname(file), { recursive: true });
  }

  /**
   * Stores the figures of a round and replaces the file atomically. A system's first figures in a
   * scenario replace its figures from earlier runs. Those of other systems stay if they are comparable.
   */
  record(id: string, at: Omit<P, 'runs'>, system: string, round: number, figures: Figures): void {
    let points = this.results.scenarios[id] ?? [];
    if (!this.#measured.has(`${id} ${system}`)) {
      this.#measured.add(`${id} ${system}`);
      for (const { runs } of points) delete runs[system];
      points = points.filter((point) => {
        const isComparable = Object.entries(at).every(([name, value]) => {
          return point[name as keyof P] === value || (name === 'x' && id.endsWith('/growth'));
        });
        return isComparable && Object.keys(point.runs).length > 0;
      });
    }
    let point = points.find(({ x }) => x === at.x);
    if (point === undefined) points.push((point = { ...at, runs: {} } as P));
    const runs = (point.runs[system] ??= []);
    runs[Math.min(round, runs.length)] = rounded(figures);
    this.results.scenarios[id] = points.sort((a, b) => a.x - b.x);
    fs.writeFileSync(`${this.#file}.part`, textOf(this.results));
    fs.renameSync(`${this.#file}.part`, this.#file);
  }
}
