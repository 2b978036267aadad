// Collects the files of the container image: the bundles, links to them in bin/, the health check, and the
// packages with native addons, for this platform only.
//
//   node tools/release/image-files.mjs FOLDER
import fs from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = path.resolve(fileURLToPath(import.meta.url), '../../..');
const folder = process.argv[2];
if (folder === undefined) {
  console.error('usage: node tools/release/image-files.mjs FOLDER');
  process.exit(2);
}

const dist = path.join(folder, 'dist');
const bin = path.join(folder, 'bin');
fs.mkdirSync(dist, { recursive: true });
fs.mkdirSync(bin, { recursive: true });
for (const file of fs.readdirSync(path.join(root, 'dist'))) {
  const name = /^(conclave-(?:node|gateway|discovery)|conclavectl)\.js$/.exec(file)?.[1];
  if (name === undefined) continue;
  for (const part of [file, `${name}.program.js`]) {
    fs.copyFileSync(path.join(root, 'dist', part), path.join(dist, part));
  }
  fs.chmodSync(path.join(dist, file), 0o755);
  fs.symlinkSync(`../dist/${file}`, path.join(bin, name));
}
fs.cpSync(path.join(root, 'dist/s3-client.program.js'), path.join(dist, 's3-client.program.js'));
fs.cpSync(path.join(root, 'dist/console'), path.join(dist, 'console'), { recursive: true });
for (const file of [
  'LICENSE',
  'dist/THIRD-PARTY-NOTICES.txt',
  'deploy/healthcheck.js',
  'deploy/make-certs.sh',
]) {
  fs.copyFileSync(path.join(root, file), path.join(folder, path.basename(file)));
}
const copied = new Set();
const { dependencies: nativePackages } = JSON.parse(
  fs.readFileSync(path.join(root, 'package.json'), 'utf8'),
);
for (const name of Object.keys(nativePackages)) copyPackage(name, root, copied);
// npm skips an optional package without an error, so a binary for this platform may be missing.
const requireFromImage = createRequire(path.resolve(dist, 'conclave-node.js'));
for (const name of Object.keys(nativePackages)) requireFromImage(name);

/** Copies a package and its transitive dependencies into one flat node_modules folder. */
function copyPackage(name, from, done) {
  if (done.has(name)) return;
  done.add(name);
  const source = packageFolder(name, from);
  if (source === null) throw new Error(`package ${name} is not installed`);
  const target = path.join(folder, 'node_modules', name);
  fs.cpSync(source, target, {
    recursive: true,
    filter: (file) => !isUnneeded(path.relative(source, file)),
  });
  const { dependencies = {}, optionalDependencies = {} } = JSON.parse(
    fs.readFileSync(path.join(source, 'package.json'), 'utf8'),
  );
  for (const needed of Object.keys(dependencies)) copyPackage(needed, source, done);
  // An addon has one optional package per platform, and only this platform's is installed.
  for (const needed of Object.keys(optionalDependencies)) {
    if (packageFolder(needed, source) !== null) copyPackage(needed, source, done);
  }
}

/**
 * True for other platforms' binaries, C and C++ sources, and nested packages (copied separately).
 */
function isUnneeded(file) {
  const parts = file.split(path.sep);
  if (parts[0] === 'node_modules') return true;
  if (parts[0] === 'prebuilds' && parts.length > 1) {
    return parts[1] !== `${process.platform}-${process.arch}`;
  }
  return /\.(c|cc|h|hh|inc|S|asm|md|d\.ts|bare)$|CMakeLists\.txt$/.test(file);
}

/** Returns null if the package is not installed. */
function packageFolder(name, from) {
  const paths = createRequire(path.join(from, 'package.json')).resolve.paths(name) ?? [];
  for (const directory of paths) {
    const found = path.join(directory, name);
    if (fs.existsSync(path.join(found, 'package.json'))) return fs.realpathSync(found);
  }
  return null;
}
