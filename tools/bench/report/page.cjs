'use strict';
// Generates the tables and plots of the benchmarks page from measured results.

const { plot } = require('./plots.cjs');
const { etcdsOf, figureOf, ratioOf } = require('./results.cjs');
const { ROWS } = require('./rows.cjs');
const { GATEWAY, NEWEST, OURS, SCENARIOS } = require('./scenarios.cjs');

const BEGIN = '<!-- report: written by `npm run bench -- report` from benchmarks/ -->';
const END = '<!-- end of report -->';
const PLOTS = 'benchmarks';

/** Smaller failure rates are artifacts of stopping a run and are not reported. */
const FAILED_PART = 0.002;

/** Marks figures from a single short run. */
const QUICK = 'quick run';
const titleOf = (title, point) => (point.isQuick ? `${title} (${QUICK})` : title);

const whole = (n) => Math.round(n).toLocaleString('en-US');
const digits = (n) => (n >= 99.95 ? whole(n) : n >= 9.995 ? n.toFixed(1) : n.toFixed(2));
const spread = (value, text) => `${text(value.median)} (${text(value.min)} to ${text(value.max)})`;
const withUnit = (n, unit) => (unit === '/s' ? `${whole(n)}/s` : `${digits(n)} ${unit}`);
const row = (...cells) => `| ${cells.join(' | ')} |`;
const head = (...cells) => [row(...cells), `|${cells.map(() => '---').join('|')}|`];

/** Returns the generated section as lines. */
function writePart(results) {
  const parts = [comparison(results), loads(results), failures(results), images(results)];
  return parts.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);
}

/** Replaces the text between the markers in `page` with `part`. */
function putPart(page, part, begin = BEGIN, end = END) {
  const [from, to] = [page.indexOf(begin), page.indexOf(end)];
  if (from < 0 || to < from) throw new Error(`the page has no report marker: ${begin}`);
  return `${page.slice(0, from)}${begin}\n\n${part.join('\n')}\n\n${page.slice(to)}`;
}

function comparison(results) {
  const etcds = etcdsOf(results);
  const columns = ['Measurement', OURS, ...etcds, `${OURS} / ${etcds[0]}`, 'Better'];
  const lines = [machineLine(results), '', ...head(...columns)];
  for (const one of ROWS) {
    const point = results.scenarios[one.scenario]?.at(-1);
    const values = [one.system, ...etcds].map((name) => figureOf(point, name, one.figure));
    if (values[0] === null) continue;
    const ratio = ratioOf(point, one, { system: etcds[0], figure: one.figure });
    lines.push(
      row(
        titleOf(one.what, point),
        ...values.map((value) => (value === null ? '' : withUnit(value.median, one.unit))),
        ratio === null ? '' : spread(ratio, (n) => n.toFixed(2)),
        ratio === null || point.isQuick ? '' : winner(ratio, one.unit),
      ),
    );
  }
  return lines;
}

/** A system is named only if it won every pair of runs. */
function winner({ min, max }, unit) {
  if (min <= 1 && max >= 1) return 'within noise';
  return min > 1 === (unit === '/s') ? OURS : '**etcd**';
}

function machineLine({ machine }) {
  const { cpus, model, memoryGib, node } = machine;
  return `Hardware: ${cpus} cores (${model}), ${memoryGib} GiB, Node ${node}.`;
}

/** Returns the table of latency, CPU and memory for each load and system. */
function loads(results) {
  const lines = [];
  for (const { id, title, values } of SCENARIOS) {
    const point = results.scenarios[id]?.[0];
    if (values !== undefined || point === undefined) continue;
    let name = titleOf(title, point);
    for (const system of [OURS, GATEWAY, ...etcdsOf(results)]) {
      const of = (figure) => figureOf(point, system, figure);
      if (of('p999') === null) continue;
      const cells = ['p50', 'p99', 'p999', 'cpu'].map((figure) => digits(of(figure).median));
      lines.push(row(name, system, ...cells, whole(of('memoryMib').median)));
      name = '';
    }
  }
  const columns = [
    'Load',
    'System',
    'p50 (ms)',
    'p99 (ms)',
    'p99.9 (ms)',
    'CPU per 100,000 requests (s)',
    'Memory (MiB)',
  ];
  return lines.length === 0 ? [] : [...head(...columns), ...lines];
}

/** Reports failed and unsent calls, because the figures exclude them. */
function failures({ scenarios }) {
  return Object.entries(scenarios).flatMap(([id, points]) =>
    points.flatMap(({ runs }) =>
      Object.keys(runs).flatMap((system) => {
        const most = Math.max(...runs[system].map(({ failedPart = 0 }) => failedPart));
        return most > FAILED_PART
          ? [`${id}, ${system}: up to ${digits(100 * most)} % failed.`]
          : [];
      }),
    ),
  );
}

const curvesOf = (results) =>
  SCENARIOS.filter(({ id, values }) => values !== undefined && results.scenarios[id] !== undefined);

function images(results) {
  return curvesOf(results).map(({ id, title, unit }) => {
    return `![${titleOf(title, results.scenarios[id][0])}: ${unit}](${PLOTS}/${id}.svg)`;
  });
}

/** Returns the SVG source of each plot by file name. */
function writePlots(results) {
  const newest = etcdsOf(results)[0];
  const plots = curvesOf(results).map(({ id, title, unit, x, lines }) => {
    const points = results.scenarios[id];
    const drawn = lines.map(({ name, system, figure }) => {
      const owner = system === NEWEST ? newest : system;
      return { name: name ?? owner, values: points.map((one) => figureOf(one, owner, figure)) };
    });
    const some = drawn.filter(({ values }) => values.some((value) => value !== null));
    const xs = points.map((one) => whole(one.x));
    const named = { title: titleOf(title, points[0]), unit };
    return [`${id}.svg`, plot({ ...named, xTitle: x, xs, lines: some })];
  });
  return Object.fromEntries(plots);
}

module.exports = {
  BEGIN,
  END,
  digits,
  head,
  machineLine,
  putPart,
  row,
  spread,
  whole,
  writePart,
  writePlots,
};
