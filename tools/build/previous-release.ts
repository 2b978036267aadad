/**
 * Builds the programs of an earlier commit, for upgrade tests and benchmarks, as
 * dist/conclave-node-COMMIT.js, dist/conclavectl-COMMIT.js and so on. It uses the installed
 * dependencies.
 *
 *   npm run build:release -- e6a71f5
 */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ROOT, writeAtomically } from '../workspace/files.js';
import { readPackages } from '../workspace/packages.js';

const PROGRAMS = ['conclave-node', 'conclave-gateway', 'conclave-discovery', 'conclavectl'];

const commit = process.argv[2] ?? '';
if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT }).status !== 0) {
  console.error(`commit "${commit}" not found; in a shallow clone, run git fetch --unshallow`);
  process.exit(2);
}

if (isUpToDate()) process.exit(0);

const tree = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-release-'));
try {
  const archive = execFileSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 1 << 30 });
  execFileSync('tar', ['-x', '-C', tree], { input: archive });
  linkPackages();
  // Older commits have a different build script.
  const build = fs.existsSync(path.join(tree, 'tools/build/bundle.ts'))
    ? ['tools/run.cjs', 'tools/build/bundle.ts']
    : ['tools/bundle.mjs'];
  execFileSync(process.execPath, build, { cwd: tree, stdio: 'inherit' });
  for (const name of PROGRAMS) {
    // Older commits have no separate launcher.
    if (fs.existsSync(path.join(tree, 'dist', `${name}.program.js`)))
      copyToDist(name, '.program.js');
    copyToDist(name, '.js');
  }
} finally {
  fs.rmSync(tree, { recursive: true, force: true });
}

/** Several test files need the same release. A name such as `HEAD` can move, so it is always built. */
function isUpToDate(): boolean {
  const modifiedMs = (file: string): number =>
    fs.statSync(path.resolve(ROOT, file), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const outputs = PROGRAMS.map((name) => `dist/${name}-${commit}.js`);
  const inputsMs = Math.max(modifiedMs('package-lock.json'), modifiedMs(__filename));
  return /^[\da-f]{7,40}$/.test(commit) && outputs.every((file) => modifiedMs(file) > inputsMs);
}

/** From dist/, the bundle can resolve the installed packages that have native addons. */
function copyToDist(name: string, extension: string): void {
  const bytes = fs.readFileSync(path.join(tree, 'dist', name + extension));
  writeAtomically(path.join(ROOT, 'dist', `${name}-${commit}${extension}`), bytes, 0o755);
}

/** Links the installed third-party packages, and the commit's own workspace packages. */
function linkPackages(): void {
  const own = path.join(tree, 'node_modules', '@conclave');
  fs.mkdirSync(own, { recursive: true });
  for (const name of fs.readdirSync(path.join(ROOT, 'node_modules'))) {
    if (name === '@conclave') continue;
    fs.symlinkSync(path.join(ROOT, 'node_modules', name), path.join(tree, 'node_modules', name));
  }
  for (const { directory, manifest } of readPackages(tree)) {
    fs.symlinkSync(path.join(tree, directory), path.join(tree, 'node_modules', manifest.name));
  }
}
