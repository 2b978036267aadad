// `npm start` and similar scripts: installs dependencies, builds if needed, and runs a program in this
// process, so that it receives the signals and sets the exit code. This file is JavaScript because it runs
// before anything is installed.
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import './ensure-deps.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const stampFile = path.join(root, 'dist', 'built');
const SOURCES = [
  'apps',
  'libs',
  'tools',
  'package-lock.json',
  'package.json',
  'tsconfig.base.json',
  'tsconfig.package.json',
  'tsconfig.pure.json',
];
const [program, ...args] = process.argv.slice(2);
// Comparing timestamps is much faster than starting Nx.
if (!isBuilt()) build();
// npm sends SIGTERM to an intermediate shell, which exits without forwarding it.
const shell = process.ppid;
setInterval(() => process.ppid === shell || process.kill(process.pid, 'SIGTERM'), 200).unref();
const file = path.join(root, program);
process.argv.splice(1, process.argv.length, file, ...args);
const require = createRequire(import.meta.url);
if (file.endsWith('.ts')) require('./run.cjs');
require(file);

function build() {
  console.error('Building the programs ...');
  // Restoring from the Nx cache is not atomic, and other processes may be running from dist/.
  const args = ['node_modules/nx/dist/bin/nx.js', 'run', 'conclave:build', '--skip-nx-cache'];
  const env = { ...process.env, NX_ISOLATE_PLUGINS: 'false' };
  const result = spawnSync(process.execPath, args, { cwd: root, env, encoding: 'utf8' });
  if (result.status === 0) return;
  process.stderr.write(result.stdout + result.stderr);
  process.exit(result.status ?? 1);
}

/** True if no source has changed since the last build. */
function isBuilt() {
  const built = fs.statSync(stampFile, { throwIfNoEntry: false });
  const isOlder = (name) => newestMs(path.join(root, name)) < built.mtimeMs;
  return built !== undefined && SOURCES.every(isOlder);
}

/** Returns the latest modification time of the files under a path. */
function newestMs(file) {
  const found = fs.lstatSync(file);
  if (!found.isDirectory()) return found.mtimeMs;
  // The compiler's output in `dist` is not an input of the bundles.
  const names = fs.readdirSync(file).filter((name) => name !== 'dist' && name !== 'node_modules');
  return Math.max(0, ...names.map((name) => newestMs(path.join(file, name))));
}
