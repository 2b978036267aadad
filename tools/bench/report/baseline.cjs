'use strict';
// Compares the report's rows with another build of Conclave (`report --against`).
const { figureOf, ratioOf } = require('./results.cjs');
const { ROWS } = require('./rows.cjs');
const { baselineOf } = require('./scenarios.cjs');

/** Returns a Markdown table. The ratio is inverted for costs, so that above 1 is always better. */
function baselineTable(results) {
  const lines = [
    '| Measurement | This build | Baseline | Relative performance |',
    '|---|---|---|---|',
  ];
  for (const row of ROWS) {
    const point = results.scenarios[row.scenario]?.at(-1);
    const baseline = { system: baselineOf(row.system), figure: row.figure };
    const ratio = row.unit === '/s' ? ratioOf(point, row, baseline) : ratioOf(point, baseline, row);
    if (ratio === null) continue;
    const figures = [row, baseline].map(({ system, figure }) => {
      return `${Number(figureOf(point, system, figure).median.toPrecision(4))} ${row.unit}`;
    });
    const [median, min, max] = [ratio.median, ratio.min, ratio.max].map((n) => n.toFixed(2));
    lines.push(`| ${row.what} | ${figures.join(' | ')} | ${median} (${min} to ${max}) |`);
  }
  return lines;
}

module.exports = { baselineTable };
