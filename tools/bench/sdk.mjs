// The `sdk` command: put throughput of one Node.js process with Conclave's SDK and with the `etcd3`
// package, against etcd and Conclave. Each library has its own process, and rounds alternate.
import { fork } from 'node:child_process';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { startPair } from './local.mjs';
import { cpuSeconds } from './resource-usage.mjs';
import { median } from './summary.mjs';

/** The baseline library. */
const BASE = 'etcd3';
const LIBRARIES = [BASE, 'ours'];
/** Only Conclave supports this transport. */
const SOCKET = 'ours, WebSocket';
/** Numbers of concurrent puts, unless `--clients` is set. */
const DEPTHS = [1, 100, 1000];

const root = path.dirname(path.dirname(path.dirname(fileURLToPath(import.meta.url))));
const micros = (seconds, ok) => (seconds * 1e6) / Math.max(1, ok);

/** Returns `{figures, lines}` and passes a cleanup function to `onStart`. */
export async function compareSdks(options, log, onStart) {
  const pair = startPair({ ...options, members: 1, gateways: 0 }, log);
  const workers = [];
  onStart(async () => {
    for (const worker of workers) worker.kill();
    await pair.stop();
  });
  await pair.ready();
  const file = path.join(pair.directory, 'libraries.cjs');
  await bundle(file);
  const figures = [];
  for (const [server, cluster, names] of [
    ['etcd', pair.etcd, LIBRARIES],
    ['conclave', pair.ours, [...LIBRARIES, SOCKET]],
  ]) {
    const [{ host, port }] = cluster.endpoints;
    const start = (name) => startWorker(name, `http://${host}:${port}`, file);
    const started = names.map((name) => ({ name, process: start(name) }));
    workers.push(...started.map((one) => one.process));
    for (const clients of options.clients === null ? DEPTHS : [options.clients]) {
      figures.push(...(await compare(server, cluster, started, { ...options, clients }, log)));
    }
    for (const one of started) one.process.kill();
  }
  return { figures, lines: tableOf(figures) };
}

async function compare(server, cluster, libraries, { clients, rounds, seconds, warmup }, log) {
  const figures = libraries.map(({ name }) => ({ server, clients, library: name, rounds: [] }));
  for (let i = 0; i < rounds; i++) {
    for (const [at, library] of libraries.entries()) {
      const cpu = cluster.pids().reduce((sum, pid) => sum + cpuSeconds(pid), 0);
      const result = await request(library.process, { clients, seconds, warmup });
      const used = cluster.pids().reduce((sum, pid) => sum + cpuSeconds(pid), 0) - cpu;
      // The server's CPU time includes the warm-up, which runs at about the same rate.
      const all = (result.ok * (seconds + warmup)) / seconds;
      const round = {
        ...result,
        clientMicros: micros(result.clientCpuSeconds, result.ok),
        serverMicros: micros(used, all),
      };
      figures[at].rounds.push(round);
      log(
        `${server}, ${clients} in flight, ${library.name}: ${Math.round(round.perSecond)}/s, ` +
          `CPU us per put: client ${round.clientMicros.toFixed(0)}, server ${round.serverMicros.toFixed(0)}`,
      );
    }
  }
  const base = figures.find(({ library }) => library === BASE);
  for (const figure of figures) {
    figure.ratios = figure.rounds.map((round, i) => round.perSecond / base.rounds[i].perSecond);
  }
  return figures;
}

function startWorker(name, endpoint, file) {
  const worker = fileURLToPath(new URL('sdk-worker.cjs', import.meta.url));
  return fork(worker, [name, endpoint, file]);
}

function request(worker, task) {
  return new Promise((resolve, reject) => {
    const ended = (code) => reject(new Error(`a client process ended with code ${code}`));
    worker.once('exit', ended);
    worker.once('message', (result) => {
      worker.off('exit', ended);
      if (result.error === undefined) resolve(result);
      else reject(new Error(result.error));
    });
    worker.send(task);
  });
}

/** Bundles the SDK into one file, as it is published. */
async function bundle(outfile) {
  await build({
    stdin: { contents: `export { Client } from '@conclave/sdk';`, resolveDir: root },
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'cjs',
    conditions: ['@conclave/source'],
    logLevel: 'warning',
  });
}

function tableOf(figures) {
  const formatted = (values, digits) => {
    const text = (x) => x.toLocaleString('en-US', { maximumFractionDigits: digits });
    return `${text(median(values))} (${text(Math.min(...values))} to ${text(Math.max(...values))})`;
  };
  const rows = figures.map(({ server, clients, library, rounds, ratios }) => [
    server,
    String(clients),
    library,
    formatted(
      rounds.map((r) => r.perSecond),
      0,
    ),
    formatted(ratios, 2),
    formatted(
      rounds.map((r) => r.clientMicros),
      0,
    ),
    formatted(
      rounds.map((r) => r.serverMicros),
      0,
    ),
  ]);
  const head = ['server', 'in flight', 'library', 'puts/s', `times ${BASE}`];
  const all = [[...head, 'client CPU us/put', 'server CPU us/put'], ...rows];
  const widths = head.concat('', '').map((_, i) => Math.max(...all.map((row) => row[i].length)));
  const lines = all.map((row) =>
    row
      .map((cell, i) => cell.padEnd(widths[i]))
      .join('  ')
      .trimEnd(),
  );
  return [`${os.cpus().length} CPUs, Node ${process.version}; median (range)`, ...lines];
}
