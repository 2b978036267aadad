// Measures how a flood of logins affects write latency: without logins, with 200 valid logins per
// second, and with 200 invalid ones.
//   node tools/bench/logins.mjs [--rounds 3]
import load from './load.cjs';
import { startPair } from './local.mjs';
import { readOptions } from './options.mjs';
import { System } from './system.mjs';
import workloads from './workload.cjs';

const LOGINS_PER_SECOND = 200;
const WRITES = ['--rate', '2000', '--clients', '200', '--conns', '20', '--seconds', '4'];

const args = ['local', 'put', ...WRITES, '--rounds', '3', ...process.argv.slice(2)];
const { options, errors } = readOptions(args);
if (errors) throw new Error(errors.join('; '));
const pair = startPair(options, console.log);
try {
  await pair.ready();
  const systems = { conclave: pair.ours, etcd: pair.etcd };
  for (const [name, cluster] of Object.entries(systems)) {
    const system = new System(name, cluster.endpoints, () => cluster.pids(), options);
    await system.secure();
    const figures = { quiet: [], right: [], wrong: [] };
    for (let i = 0; i < options.rounds; i++) {
      for (const kind of Object.keys(figures)) figures[kind].push(await round(system, kind));
    }
    for (const [kind, rounds] of Object.entries(figures)) {
      const of = (field) => median(rounds.map((one) => one[field])).toFixed(1);
      const took = kind === 'quiet' ? '' : `, ${of('logins')} logins per second`;
      console.log(`${name.padEnd(9)} ${kind.padEnd(6)} p99 of writes ${of('p99')} ms${took}`);
    }
  }
} finally {
  await pair.stop();
}

/** Runs one round of writes. `kind` selects the concurrent logins. */
async function round(system, kind) {
  if (kind === 'quiet') return { p99: (await system.round()).latencyMs.p99 };
  const password = kind === 'right' ? system.user.password : 'wrong';
  const { timeoutMs } = options;
  const conns = { clients: LOGINS_PER_SECOND, conns: 10, timeoutMs, token: '' };
  const logins = new load.Load(system.endpoints, conns);
  await logins.connect();
  const request = {
    path: '/etcdserverpb.Auth/Authenticate',
    message: workloads.textFields(system.user.name, password),
  };
  const workload = { next: () => request, accept: () => null };
  const seconds = options.warmup + options.seconds;
  const [writes, responded] = await Promise.all([
    system.round(),
    logins.run(workload, { seconds, rate: LOGINS_PER_SECOND }),
  ]);
  logins.close();
  return { p99: writes.latencyMs.p99, logins: (responded.ok + responded.failed) / seconds };
}

function median(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
}
