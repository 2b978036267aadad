// Entry point of `npm run bench`. See options.mjs for the flags and docs/reference/benchmarks.md
// for results.
//
// Exit codes: 0 on success; 1 if a system failed, lost a key or rejected every call; 2 for a usage
// error.
import { fork } from 'node:child_process';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import os from 'node:os';
import { compareIdle } from './idle.mjs';
import { life } from './life.mjs';
import { startPair } from './local.mjs';
import { USAGE, readOptions } from './options.mjs';
import { errorLines, ratio, ratioLine, roundLine, summary, summaryLines } from './summary.mjs';
import { ranges } from './range.mjs';
import { report } from './report/main.mjs';
import { compareSdks } from './sdk.mjs';
import { compareStarts } from './start.mjs';
import { System } from './system.mjs';

const { options, errors } = readOptions(process.argv.slice(2));
if (errors) {
  for (const error of errors) console.error(error);
  console.error('Run `npm run bench -- --help` for usage.');
  process.exit(2);
}
/** Small enough that a request arrives in one chunk. */
const PLAIN_VALUE_BYTES = 256;
const log = (line) => {
  if (!options.json) console.log(line);
};
process.stdout.on('error', () => process.exit(0));

let cleanUp = async () => undefined;
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    void cleanUp().finally(() => process.exit(130));
  });
}
try {
  if (options.help) console.log(USAGE);
  else if (options.command === 'report') await runCommand(report);
  else if (options.args !== undefined) await runTypeScriptCommand();
  else if (options.command === 'self') await self();
  else if (options.command === 'life') await runCommand(life);
  else if (options.command === 'range') await runCommand(ranges);
  else if (options.command === 'sdk') await runCommand(compareSdks);
  else if (options.command === 'idle') await runCommand(compareIdle);
  else if (options.command === 'start') await runCommand(compareStarts);
  else if (options.local) await local();
  else await remote();
} catch (error) {
  console.error(`bench: ${error.message}`);
  process.exitCode = error.name === 'UsageError' ? 2 : 1;
} finally {
  await cleanUp();
}

async function remote() {
  const { compare, endpoints, pid, pidA, pidB } = options;
  options.tls = filesOf(options);
  const port = { host: '127.0.0.1', port: 2379 };
  if (compare === null)
    await measure([new System('system', endpoints ?? [port], () => pid, options)]);
  else {
    const pair = [
      new System('A', compare, () => pidA, options),
      new System('B', options.with, () => pidB, options),
    ];
    await measure(pair);
  }
}

/** Reads the TLS files into options for `tls.connect`. */
function filesOf({ cacert, cert, key }) {
  const given = Object.entries({ ca: cacert, cert, key }).filter(([, file]) => file !== '');
  return Object.fromEntries(given.map(([name, file]) => [name, fs.readFileSync(file)]));
}

async function local() {
  const both = startPair(options, log);
  cleanUp = () => both.stop();
  await both.ready();
  const [ours, etcd] = [both.ours, both.etcd];
  options.tls = both.tls;
  // After a burst of writes, etcd 3.4 copies an enlarged buffer on every read until it is
  // restarted. Restart both systems to compare with etcd at its best.
  const filled = options.command === 'get' ? () => both.restart() : null;
  const pair = [
    new System('conclave', ours.endpoints, () => ours.pids(), options),
    new System(
      options.against === '' ? 'etcd' : 'against',
      etcd.endpoints,
      () => etcd.pids(),
      options,
    ),
  ];
  // With `--against`, only the first system uses authentication, to measure its cost.
  const secured = options.against === '' ? pair : pair.slice(0, 1);
  if (options.auth) for (const system of secured) await system.secure();
  if (options.top) pair[0].pollTop();
  await measure(pair, filled);
}

async function runCommand(measureAll) {
  const { figures, lines } = await measureAll(options, log, (stop) => (cleanUp = stop));
  if (options.json) console.log(JSON.stringify(figures, null, 2));
  for (const line of lines) log(line);
}

/** Runs a command that has its own folder and parses its own flags. */
async function runTypeScriptCommand() {
  const require = createRequire(import.meta.url);
  require('../run.cjs');
  const { main } = require(`./${options.command}/main.ts`);
  process.exitCode = await main(options.args, (stop) => (cleanUp = stop));
}

/** Measures the benchmark client's own cost, and the minimum cost of a server in Node.js. */
async function self() {
  const own = await responded('self', { ...options, command: 'put' });
  const perCore = own.ok / own.clientCpuSeconds;
  const single = { ...options, command: 'put', valSize: PLAIN_VALUE_BYTES, clients: options.conns };
  const plain = await responded('plain', single);
  if (options.json) console.log(JSON.stringify({ perCore, ...own, plain }, null, 2));
  log(roundLine('self', own));
  log(`${Math.round(perCore).toLocaleString('en-US')} calls per CPU second of this tool`);
  log(roundLine('plain', plain));
  const cost = ((plain.serverCpuSeconds * 1e6) / plain.ok).toFixed(1);
  log(
    `${cost} µs of CPU per call, if a server in Node only reads and writes ${options.conns} sockets`,
  );
}

/** Runs one round against a null server in a separate process. */
async function responded(kind, load) {
  const child = fork(fileURLToPath(new URL('null-server.cjs', import.meta.url)), [kind]);
  cleanUp = async () => child.kill();
  const port = await new Promise((resolve, reject) => {
    child.once('message', (message) => resolve(message.port));
    child.once('error', reject);
  });
  const system = new System(kind, [{ host: '127.0.0.1', port }], () => [child.pid], load);
  const result = await system.round();
  child.kill();
  return result;
}

/** If set, `filled` runs after the keys are written and before the first round. */
async function measure(systems, filled = null) {
  const { command, clients, conns, keySize, valSize, rounds } = options;
  log(
    `${command}: ${clients} clients on ${conns} connections, keys of ${keySize} and values of ` +
      `${valSize} bytes, ${options.keys} keys; ${os.cpus().length} CPUs, Node ${process.version}`,
  );
  for (const system of systems) {
    await system.probe();
    log(`${system.name}: etcd API ${system.version} at ${system.address}`);
    if ((command === 'get' || command === 'mix') && !options.noFill) await system.fill();
  }
  if (filled !== null && !options.noFill) await filled();
  for (let i = 0; i < (systems.length === 1 ? 1 : rounds); i++) {
    for (const system of systems) {
      const result = await system.round();
      log(roundLine(system.name, result));
      for (const line of errorLines(result)) log(line);
    }
  }
  await conclude(systems);
}

async function conclude(systems) {
  const summaries = [];
  for (const system of systems) summaries.push(summary(system, await system.verify()));
  const [a, b] = summaries;
  const compared = b === undefined ? null : ratio(a, b);
  if (options.json) {
    const machine = { cpus: os.cpus().length, model: os.cpus()[0]?.model, node: process.version };
    console.log(JSON.stringify({ options, machine, systems: summaries, ratio: compared }, null, 2));
  }
  for (const line of summaries.flatMap(summaryLines)) log(line);
  if (compared !== null) log(ratioLine(a, b, compared));
  const bad = summaries.some((s) => s.failed === s.requests || (s.verified?.lost ?? 0) > 0);
  if (bad) process.exitCode = 1;
}
