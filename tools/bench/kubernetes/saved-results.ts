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

export function readResults(file: string): KubernetesResults {
  return JSON.parse(fs.readFileSync(file, 'utf8')) as KubernetesResults;
}

export class ResultsFile {
  readonly results: KubernetesResults;
  readonly #file: string;
  /** The scenarios and systems that this process has measured. */
  readonly #measured = new Set<string>();

  constructor(file: string) {
    this.#file = file;
    const scenarios = fs.existsSync(file) ? readResults(file).scenarios : {};
    this.results = { machine: machineOf(), scenarios };
    fs.mkdirSync(path.dirname(file), { recursive: true });
  }

  /**
   * Stores the figures of a round and replaces the file atomically. A system's first figures in a
   * scenario replace its figures from earlier runs. Those of other systems stay if they are comparable.
   */
  record(
    id: string,
    at: Omit<SizedPoint, 'runs'>,
    system: string,
    round: number,
    figures: Figures,
  ): void {
    let points = this.results.scenarios[id] ?? [];
    if (!this.#measured.has(`${id} ${system}`)) {
      this.#measured.add(`${id} ${system}`);
      for (const { runs } of points) delete runs[system];
      points = points.filter(({ runs, x, nodes, podBytes }) => {
        const isSameSize = x === at.x || id.endsWith('/growth');
        const isComparable = isSameSize && nodes === at.nodes && podBytes === at.podBytes;
        return isComparable && Object.keys(runs).length > 0;
      });
    }
    let point = points.find(({ x }) => x === at.x);
    if (point === undefined) points.push((point = { ...at, runs: {} }));
    const runs = (point.runs[system] ??= []);
    runs[Math.min(round, runs.length)] = rounded(figures);
    this.results.scenarios[id] = points.sort((a, b) => a.x - b.x);
    fs.writeFileSync(`${this.#file}.part`, textOf(this.results));
    fs.renameSync(`${this.#file}.part`, this.#file);
  }
}
