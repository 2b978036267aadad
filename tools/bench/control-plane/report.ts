/** Presents the results of the control plane benchmark in the manual. */
import {
  SUMMARY_PAGE,
  cell,
  digits,
  head,
  hundredths,
  row,
  tablePublication,
  whole,
} from '../page.js';
import { OURS, type Point, type Results, figureOf, peerOf, ratioOf } from '../results.js';

export interface ControlPlanePoint extends Point {
  readonly nodes: number;
  readonly pods: number;
  readonly seconds: number;
}

export const SCENARIO = 'control-plane';

export const CONTROL_PLANE = tablePublication('control-plane', SUMMARY_PAGE, table);

const format = (n: number): string => (Number.isInteger(n) ? whole(n) : digits(n));

export function table(results: Results<ControlPlanePoint>): string[] {
  const point = results.scenarios[SCENARIO]![0]!;
  const peer = peerOf(results) ?? 'etcd';
  const runs = point.runs[OURS]!;
  const rows = Object.keys(runs[0]!).map((figure) => {
    const medians = [OURS, peer].map((system) => {
      const spread = figureOf(point, system, figure);
      return spread === null ? '' : format(spread.median);
    });
    // A count of failures is usually zero, and has no ratio.
    const ratio = /failed/i.test(figure)
      ? null
      : ratioOf(point, { system: OURS, figure }, { system: peer, figure });
    return row(figure, ...medians, cell(ratio, hundredths));
  });
  const size = `${whole(point.nodes)} nodes, ${whole(point.pods)} pods, ${runs.length} runs`;
  return [...head(size, OURS, peer, `${OURS} / etcd`), ...rows];
}
