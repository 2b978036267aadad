// Continuous integration: `npm test`, simulation at fresh seeds, then the process tests in apps/e2e
// against Debian's etcd, etcdctl and nats-server. Prints the sum of all as its last line.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const SNAPSHOT_TESTS = 'apps/e2e/src/snapshot.spec.ts';
const INSTALL_MS = 300_000;
const totals = { passed: 0, failed: 0, skipped: 0 };
/** A line for each stage, printed at the end: much of a long output may be cut before one reads it. */
const summary = [];

// Random tests take it (`seedOf` of the testkit); `SEED=` runs one of them again.
const seed = 1 + Math.floor(Math.random() * 1_000_000);
console.log(`FRESH_SEED=${seed}`);

await stage('npm test', 'npm', ['test'], {});
installPackages();
const e2eEnvironment = { CONCLAVE_E2E: '1', PATH: withForeigners() };
// These tests mostly wait for throttled snapshot transfers, so they run alongside the other stages.
const snapshotTests = e2eStage('snapshot transfer tests', [SNAPSHOT_TESTS]);
// Level 1 at seeds that no earlier commit has run, and the same seeds, the same runs (both levels).
await stage('fresh seeds', 'npm', ['run', '-s', 'sim', '--', '--seeds', '1000', '--fresh'], {});
await stage(
  'fresh seeds, level 2',
  'npm',
  ['run', '-s', 'sim', '--', '--level', '2', '--seeds', '20', '--fresh'],
  {},
);
await stage('determinism', 'npm', ['run', '-s', 'sim:determinism'], {});
await e2eStage('end-to-end tests', ['apps/e2e/', '--testPathIgnorePatterns', SNAPSHOT_TESTS]);
await snapshotTests;
console.log(`\n${summary.join('\n')}\n`);
console.log(`${totals.passed} passed, ${totals.failed} failed, ${totals.skipped} skipped`);
process.exitCode = totals.failed === 0 ? 0 : 1;

function e2eStage(name, selection) {
  // A test that timed out leaves handles open; the other results still count.
  const args = ['--colors=false', '--runInBand', '--forceExit', ...selection];
  return stage(name, path.join(root, 'node_modules/.bin/jest'), args, e2eEnvironment);
}

function installPackages() {
  const wanted = {
    etcd: 'etcd-server',
    etcdctl: 'etcd-client',
    'nats-server': 'nats-server',
    gcc: 'gcc',
    openssl: 'openssl',
    xz: 'xz-utils',
    promtool: 'prometheus',
    chromium: 'chromium',
    nginx: 'nginx-light',
    haproxy: 'haproxy',
    patroni: 'patroni',
    '/usr/lib/postgresql': 'postgresql',
    zsh: 'zsh',
    fish: 'fish',
    groff: 'groff-base',
    'systemd-analyze': 'systemd',
    // No program: a client for Debian's own Python.
    '/usr/lib/python3/dist-packages/grpc': 'python3-grpcio',
  };
  const missing = Object.entries(wanted)
    .filter(([file]) => !existsSync(file) && spawnSync('which', [file]).status !== 0)
    .map(([, name]) => name);
  if (missing.length === 0) return;
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive', RUNLEVEL: '1' };
  for (const args of [['update'], ['install', '-y', '--no-install-recommends', ...missing]]) {
    spawnSync('apt-get', args, { stdio: ['ignore', 'ignore', 'inherit'], env });
  }
}

/** PATH with systems that use an etcd, from conda-forge. Without micromamba they are left out. */
function withForeigners() {
  const folder = path.join(os.tmpdir(), 'conclave-e2e-tools');
  const packages = ['kubernetes-server=1.34.3', 'kubernetes-client=1.34.3'];
  packages.push('traefik=3.7.1', 'coredns=1.8.4');
  const args = ['create', '-y', '-q', '-p', folder, '-c', 'conda-forge', ...packages];
  const made = spawnSync('micromamba', args, { stdio: 'ignore', timeout: INSTALL_MS });
  if (made.status !== 0) console.log(`left out, since there is no ${packages.join(', ')}`);
  return [process.env.PATH, path.join(folder, 'bin')].join(path.delimiter);
}

/** Runs one stage, passing its output on, and counts its tests. */
function stage(name, file, args, env) {
  console.log(`== ${name}`);
  return new Promise((resolve) => {
    const child = spawn(file, args, {
      cwd: root,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, CI: 'true', FRESH_SEED: String(seed), ...env },
    });
    let text = '';
    for (const [from, to] of [
      [child.stdout, process.stdout],
      [child.stderr, process.stderr],
    ]) {
      from.on('data', (chunk) => {
        to.write(chunk);
        text = (text + String(chunk)).slice(-200_000);
      });
    }
    child.on('close', (code) => {
      count(name, text, code);
      resolve();
    });
  });
}

function count(name, text, code) {
  const line = /\d+ passed, \d+ failed.*(?=\s*$)/.exec(text) ?? /^Tests: .* total$/m.exec(text);
  const countOf = (word) => Number(new RegExp(`(\\d+) ${word}`).exec(line?.[0] ?? '')?.[1] ?? 0);
  const [passed, failed] = [countOf('passed'), countOf('failed')];
  totals.passed += passed;
  totals.failed += failed;
  totals.skipped += countOf('skipped');
  // A stage that counts nothing is one test.
  if (code === 0 && passed + failed === 0) totals.passed++;
  if (code !== 0 && failed === 0) totals.failed++;
  if (code === 0) summary.push(`${name}: passed`);
  else summary.push(`${name}: FAILED, exit code ${code}`, ...failuresIn(text));
}

/** What went wrong: jest's names of failed tests, the simulator's seeds with their reasons. */
function failuresIn(text) {
  const lines = text
    .split('\n')
    .filter((line) => /^ +● .* › |^FAIL |^seed \d+: |^ +[A-Z]\d+-/.test(line));
  return [...new Set(lines)].slice(0, 40).map((line) => `  ${line.trim()}`);
}
