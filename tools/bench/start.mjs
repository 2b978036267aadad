// The `start` command: the cost of starting a member with existing data.
import { execFileSync, spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from './fleet.mjs';
import { status } from './member-http.mjs';
import { threadSeconds } from './resource-usage.mjs';
import { median } from './summary.mjs';

const READY_MS = 30_000;
const POLL_MS = 10;

const root = path.dirname(path.dirname(path.dirname(fileURLToPath(import.meta.url))));

/**
 * Runs `command` until `url` returns 200, then stops it. CPU time is read per thread, because a
 * start is too short for the clock ticks in /proc/PID/stat.
 */
export async function start(command, url) {
  const startMs = performance.now();
  const [file, ...args] = command;
  // This variable makes Node.js load about 150 certificates that a member does not need.
  const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env;
  const child = spawn(file, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  let output = '';
  child.stderr.on('data', (text) => (output = (output + String(text)).slice(-2_000)));
  const exited = new Promise((resolve) => child.once('exit', resolve));
  child.once('error', (error) => (output = error.message));
  try {
    while ((await status(url)) !== 200) {
      const isOver = performance.now() - startMs > READY_MS;
      if (isOver || child.pid === undefined || child.exitCode !== null) {
        throw new Error(`${file} did not become healthy: ${output}`);
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    return { cpuSeconds: threadSeconds(child.pid), seconds: (performance.now() - startMs) / 1_000 };
  } finally {
    child.kill('SIGTERM');
    if (child.pid !== undefined) await exited;
  }
}

/** Starts `program`, reusing the data in `directory` if there is any. */
export async function startOn(program, directory) {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    ...['--data-dir', directory, '--log-level', 'error'],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--initial-cluster', `default=${peer}`],
  ];
  return start([...program, ...flags], `${client}/health`);
}

/** Alternates between the systems. Returns `{figures, lines}`. */
export async function compareStarts(options, log, onStart) {
  const directory = fs.mkdtempSync(path.join(options.dir || os.tmpdir(), 'conclave-start-'));
  onStart(async () => fs.rmSync(directory, { recursive: true, force: true }));
  // These runs are too short for the program to write its own code cache.
  execFileSync(process.execPath, [
    path.join(root, 'tools/release/code-cache.mjs'),
    path.join(root, 'dist'),
  ]);
  const ours = [process.execPath, path.join(root, 'dist/conclave-node.js')];
  const systems = { conclave: ours, etcd: [options.peer || 'etcd'] };
  const figures = { conclave: [], etcd: [] };
  // The first start creates the data and is not counted.
  for (let i = 0; i <= options.rounds; i++) {
    for (const [name, program] of Object.entries(systems)) {
      const one = await startOn(program, path.join(directory, name));
      if (i === 0) continue;
      figures[name].push(one);
      log(
        `${name}: ${one.cpuSeconds.toFixed(3)} s of CPU, serves after ${one.seconds.toFixed(2)} s`,
      );
    }
  }
  const [a, b] = [figures.conclave, figures.etcd].map((all) =>
    median(all.map((x) => x.cpuSeconds)),
  );
  const ratio = (a / b).toFixed(1);
  const line = `median: ${a.toFixed(3)} s of CPU, etcd ${b.toFixed(3)} s, ratio ${ratio}`;
  return { figures, lines: [line] };
}
