// Distributes seeds over worker processes.
import { fork } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const WORKER = path.join(path.dirname(fileURLToPath(import.meta.url)), 'worker.mjs');

/**
 * Runs seeds [from, to) of a bundle on `workers` processes. `onSeed` receives each outcome and
 * returns true to stop early. A seed that exceeds `hangMs` counts as a crash, and its worker is
 * killed. `node`, `nodeArguments` and `env` configure the workers. Resolves when all have exited.
 */
export function runSeeds(job) {
  const { bundle, from, to, workers, options, onSeed } = job;
  const { hangMs = 600_000, nodeArguments = [], node = process.execPath, env = {} } = job;
  const count = Math.max(1, Math.min(workers, to - from));
  const runs = Array.from({ length: count }, (_, i) => {
    const child = fork(WORKER, [bundle], {
      execPath: node,
      env: { ...process.env, ...env },
      execArgv: ['--enable-source-maps', ...nodeArguments],
    });
    return { child, job: { from: from + i, to, step: count, options } };
  });
  const stop = () => {
    for (const { child } of runs) if (child.connected) child.send({ stop: true });
  };
  return Promise.all(
    runs.map(
      ({ child, job }) =>
        new Promise((resolve, reject) => {
          let next = job.from;
          let hung = false;
          const onHang = () => {
            hung = true;
            const nothing = {
              events: 0,
              virtualUs: 0,
              commits: 0,
              reads: 0,
              elections: 0,
              hash: '',
            };
            const message = `timed out after ${hangMs} ms`;
            child.kill('SIGKILL');
            const verdict = { exitCode: 1, rule: 'hang', message, coverage: [], ...nothing };
            if (onSeed({ seed: next, ...verdict })) stop();
          };
          let timer = setTimeout(onHang, hangMs);
          child.on('message', (outcome) => {
            clearTimeout(timer);
            if (outcome.done) {
              child.disconnect();
              return;
            }
            next = outcome.seed + job.step;
            timer = setTimeout(onHang, hangMs);
            if (onSeed(outcome)) stop();
          });
          child.on('error', reject);
          child.on('exit', (code, signal) => {
            clearTimeout(timer);
            if (code === 0 || hung) resolve();
            else reject(new Error(`a worker ended with ${signal ?? code}`));
          });
          child.send(job);
        }),
    ),
  );
}
