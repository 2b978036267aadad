// Installs dependencies if node_modules does not match package-lock.json. Every npm script runs
// this first, so each works on a fresh clone.
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const stampFile = path.join(root, 'node_modules', '.conclave-installed');
const lockEntries = Object.entries(
  JSON.parse(fs.readFileSync(path.join(root, 'package-lock.json'), 'utf8')).packages,
);

/** Identifies the third-party packages that the lock file requires on this platform. */
function wanted() {
  const fetched = lockEntries.filter(
    ([key, { link }]) => key.includes('node_modules/') && link !== true,
  );
  return `${process.platform}-${process.arch}\n${JSON.stringify(fetched)}`;
}

function installed() {
  try {
    return fs.readFileSync(stampFile, 'utf8');
  } catch {
    return null;
  }
}

const [major, minor] = process.versions.node.split('.').map(Number);
// These versions cannot work. `engines` in package.json also excludes the untested ones.
if (!((major === 20 && minor >= 19) || (major === 22 && minor >= 12) || major > 22)) {
  console.error(
    `Conclave requires Node.js 20.19+, 22.12+, 24 or 26, but this is ${process.version}.`,
  );
  process.exit(1);
}

if (installed() !== wanted()) {
  console.error('Installing dependencies (once) ...');
  const npm = process.platform === 'win32' ? 'npm.cmd' : 'npm';
  const run = spawnSync(
    npm,
    ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'],
    {
      cwd: root,
      stdio: ['ignore', 2, 2],
      shell: process.platform === 'win32',
    },
  );
  if (run.status !== 0) {
    console.error('npm ci failed; see above.');
    process.exit(1);
  }
  fs.writeFileSync(stampFile, wanted());
  checkNativeLibrary();
}
linkWorkspacePackages();

/** Repairs the links in node_modules, so that adding or moving a package needs no installation. */
function linkWorkspacePackages() {
  const links = lockEntries.filter(([, { link }]) => link === true);
  // The examples import the client that the build writes.
  links.push(['node_modules/@conclave/client', { resolved: 'dist/client' }]);
  for (const [name, { resolved }] of links) {
    const file = path.join(root, name);
    const target = path.relative(path.dirname(file), path.join(root, resolved));
    const existing = fs.lstatSync(file, { throwIfNoEntry: false });
    if (existing && (!existing.isSymbolicLink() || fs.readlinkSync(file) === target)) continue;
    fs.rmSync(file, { force: true });
    fs.symlinkSync(target, file, 'junction');
  }
}

/** Only warns: gateways and clients work without RocksDB, and a member explains the failure. */
function checkNativeLibrary() {
  const script =
    "try { require('rocksdb-native') } catch (e) { console.log((e.cause ?? e).message) }";
  const reason = execFileSync(process.execPath, ['-e', script], { cwd: root, encoding: 'utf8' });
  if (reason === '') return;
  console.error(
    `Warning: cannot load RocksDB, so members cannot run here: ${reason.split('\n')[0]}`,
  );
  console.error('Run "npm start" for the fix, or see "Supported platforms" in the documentation.');
}
