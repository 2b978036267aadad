'use strict';
// The format of stored results. A scenario has points, and a point has the runs of each system in
// the order of execution. A point from a quick run has `isQuick`.
//
//   { machine: {..}, scenarios: { 'put-100': [{ x: null, runs: { Conclave: [{..}] } }] } }

const os = require('node:os');
const { median } = require('../histogram.cjs');
const { ETCD } = require('./scenarios.cjs');

const FIGURE_DIGITS = 4;

const spreadOf = (values) => ({
  median: median(values),
  min: Math.min(...values),
  max: Math.max(...values),
});

/**
 * Returns `{median, min, max}` of a figure over a system's runs, or null if it was not measured.
 */
function figureOf(point, system, figure) {
  const values = (point?.runs[system] ?? []).map((run) => run[figure]);
  return values.length === 0 || values.some((value) => value == null) ? null : spreadOf(values);
}

/** Returns the median and range of the ratios of paired runs, or null if there are no pairs. */
function ratioOf(point, { system, figure }, base) {
  const [ours, theirs] = [point?.runs[system] ?? [], point?.runs[base.system] ?? []];
  const pairs = Math.min(ours.length, theirs.length);
  const ratios = ours.slice(0, pairs).map((run, i) => run[figure] / theirs[i][base.figure]);
  return ratios.length === 0 || ratios.some(Number.isNaN) ? null : spreadOf(ratios);
}

/** Returns the names of the measured etcd versions, newest first. */
function etcdsOf(results) {
  const names = new Set();
  for (const points of Object.values(results.scenarios)) {
    for (const { runs } of points) {
      for (const name of Object.keys(runs)) if (name.startsWith(`${ETCD} `)) names.add(name);
    }
  }
  return [...names].sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
}

/** Scenarios in `now` replace those with the same ID in `before`. */
function merge(before, now) {
  return { ...before, ...now, scenarios: { ...before?.scenarios, ...now.scenarios } };
}

/** Serializes with one scenario per line, so that a diff shows which ones were measured again. */
function textOf({ machine, scenarios }) {
  const lines = Object.entries(scenarios).map((one) => one.map((part) => JSON.stringify(part)));
  const all = lines.map((parts) => parts.join(': ')).join(',\n');
  return `{"machine": ${JSON.stringify(machine)}, "scenarios": {\n${all}\n}}\n`;
}

function rounded(run) {
  const short = (value) => (value == null ? null : Number(value.toPrecision(FIGURE_DIGITS)));
  return Object.fromEntries(Object.entries(run).map(([name, value]) => [name, short(value)]));
}

function machineOf() {
  return {
    cpus: os.cpus().length,
    model: os.cpus()[0]?.model ?? 'unknown',
    memoryGib: Math.round(os.totalmem() / 2 ** 30),
    node: process.version.slice(1),
  };
}

module.exports = { FIGURE_DIGITS, etcdsOf, figureOf, machineOf, merge, ratioOf, rounded, textOf };
