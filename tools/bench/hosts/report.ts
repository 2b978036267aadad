/** The table and the chart of the `hosts` command. */
import {
  type Publication,
  RESULTS_FOLDER,
  SUMMARY_PAGE,
  cell,
  digits,
  head,
  hundredths,
  machineLine,
  paragraphs,
  row,
  whole,
} from '../page.js';
import { dotPlot } from '../plot.js';
import { OURS, type Point, type Results, figureOf, peerOf, ratioOf } from '../results.js';
import { SCENARIOS } from './scenarios.js';

const CHART = { file: 'hosts.svg', title: 'Latency on real networks and disks' };

export const HOSTS: Publication<Point> = {
  name: 'hosts',
  sections(all) {
    const image = [`![${CHART.title}](../../${RESULTS_FOLDER}/${CHART.file})`];
    const lines = paragraphs(image, machineLine(all), table(all));
    return [{ marker: 'hosts', page: SUMMARY_PAGE, lines }];
  },
  plots: (all) => ({ [CHART.file]: chart(all) }),
};

function measuredRows(results: Pick<Results, 'scenarios'>) {
  const peer = peerOf(results) ?? 'etcd';
  const rows = Object.entries(SCENARIOS).flatMap(([id, scenario]) => {
    const point = results.scenarios[id]?.[0];
    return (point ? scenario.rows : []).map(([title, figure, limit, label], i) => ({
      titles: [i === 0 ? scenario.title : '', title],
      limit,
      label,
      values: [OURS, peer].map((system) => figureOf(point, system, figure)),
      ratio: ratioOf(point, { system: OURS, figure }, { system: peer, figure }),
    }));
  });
  return { peer, rows };
}

export function table(results: Pick<Results, 'scenarios'>): string[] {
  const { peer, rows } = measuredRows(results);
  const lines = rows.map(({ titles, limit, values, ratio }) => {
    // A median would hide the failures of one round.
    if (limit === 0) return row(...titles, ...values.map((value) => cell(value, whole)), '0', '');
    const medians = values.map((value) => (value === null ? '' : digits(value.median)));
    return row(...titles, ...medians, String(limit), cell(ratio, hundredths));
  });
  return [...head('Condition', 'Measurement', OURS, peer, 'Limit', `${OURS} / etcd`), ...lines];
}

function chart(results: Results): string {
  const { peer, rows } = measuredRows(results);
  const dots = rows.flatMap(({ label, values, limit }) =>
    label ? [{ label, values: [...values, { median: limit, min: limit, max: limit }] }] : [],
  );
  const unit = 'Milliseconds, on a logarithmic scale. Lower is better.';
  return dotPlot(CHART.title, unit, [OURS, peer, 'Physical limit'], dots);
}
