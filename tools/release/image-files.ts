/**
 * Collects the files of the container image: the bundles, links to them in bin/, the health check, and the
 * packages with native addons, for this platform only.
 *
 *   node tools/run.cjs tools/release/image-files.ts FOLDER
 */
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { ROOT, readJson } from '../workspace/files.js';

type Dependencies = Partial<Record<'dependencies' | 'optionalDependencies', object>>;

const PROGRAMS = ['conclave-node', 'conclave-gateway', 'conclave-discovery', 'conclavectl'];
const FILES = [
  'LICENSE',
  'dist/THIRD-PARTY-NOTICES.txt',
  'deploy/healthcheck.js',
  'deploy/make-certs.sh',
];

const folder = process.argv[2] ?? '';
if (folder === '') {
  console.error('usage: node tools/run.cjs tools/release/image-files.ts FOLDER');
  process.exit(2);
}
const copy = (from: string, to = from): void =>
  fs.cpSync(path.join(ROOT, from), path.join(folder, to), { recursive: true });

fs.mkdirSync(path.join(folder, 'bin'), { recursive: true });
for (const name of PROGRAMS) {
  copy(`dist/${name}.js`);
  copy(`dist/${name}.program.js`);
  fs.chmodSync(path.join(folder, `dist/${name}.js`), 0o755);
  fs.symlinkSync(`../dist/${name}.js`, path.join(folder, 'bin', name));
}
copy('dist/s3-client.program.js');
copy('dist/console');
for (const file of FILES) copy(file, path.basename(file));
const copied = new Set<string>();
const nativePackages = Object.keys(readJson<Dependencies>(ROOT, 'package.json').dependencies!);
for (const name of nativePackages) copyPackage(name, ROOT);
// npm skips an optional package without an error, so a binary for this platform may be missing.
const requireFromImage = createRequire(path.resolve(folder, 'dist/conclave-node.js'));
for (const name of nativePackages) requireFromImage(name);

/** Copies a package and its transitive dependencies into one flat node_modules folder. */
function copyPackage(name: string, from: string): void {
  if (copied.has(name)) return;
  copied.add(name);
  const source = packageFolder(name, from);
  if (source === null) throw new Error(`package ${name} is not installed`);
  const target = path.join(folder, 'node_modules', name);
  fs.cpSync(source, target, {
    recursive: true,
    filter: (file) => !isUnneeded(path.relative(source, file)),
  });
  const { dependencies = {}, optionalDependencies = {} } = readJson<Dependencies>(
    source,
    'package.json',
  );
  for (const needed of Object.keys(dependencies)) copyPackage(needed, source);
  // An addon has one optional package per platform, and only this platform's is installed.
  for (const needed of Object.keys(optionalDependencies)) {
    if (packageFolder(needed, source) !== null) copyPackage(needed, source);
  }
}

/**
 * True for other platforms' binaries, C and C++ sources, and nested packages (copied separately).
 */
function isUnneeded(file: string): boolean {
  const parts = file.split(path.sep);
  if (parts[0] === 'node_modules') return true;
  if (parts[0] === 'prebuilds' && parts.length > 1) {
    return parts[1] !== `${process.platform}-${process.arch}`;
  }
  return /\.(c|cc|h|hh|inc|S|asm|md|d\.ts|bare)$|CMakeLists\.txt$/.test(file);
}

/** Returns null if the package is not installed. */
function packageFolder(name: string, from: string): string | null {
  const paths = createRequire(path.join(from, 'package.json')).resolve.paths(name) ?? [];
  for (const directory of paths) {
    const found = path.join(directory, name);
    if (fs.existsSync(path.join(found, 'package.json'))) return fs.realpathSync(found);
  }
  return null;
}
