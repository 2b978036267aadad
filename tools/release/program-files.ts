/** The files that the programs need at run time on Linux, for the container image and the archives. */
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { ROOT, readJson } from '../workspace/files.js';
import { copy, digest, run, temporaryFolder, verifyChecksum } from './host.js';

type Dependencies = Partial<Record<'dependencies' | 'optionalDependencies', object>>;
interface LockFile {
  readonly packages: Partial<Record<string, { version: string; integrity: string }>>;
}

export const PROGRAMS = ['conclave-node', 'conclave-gateway', 'conclave-discovery', 'conclavectl'];
export const NATIVE_PACKAGES = Object.keys(
  readJson<Dependencies>(ROOT, 'package.json').dependencies!,
);

/**
 * Copies the bundles into dist/, and the packages with native addons and their dependencies into a
 * flat node_modules/. Returns the names of these packages.
 */
export function copyProgramFiles(folder: string, arch: string): string[] {
  const bundles = [...PROGRAMS, 'libraries', 's3-client'].map((name) => `${name}.program.js`);
  for (const file of [...bundles, ...PROGRAMS.map((name) => `${name}.js`), 'console']) {
    copy(path.join(ROOT, 'dist', file), path.join(folder, 'dist', file));
  }
  for (const name of PROGRAMS) fs.chmodSync(path.join(folder, `dist/${name}.js`), 0o755);
  for (const file of ['LICENSE', 'dist/THIRD-PARTY-NOTICES.txt']) {
    copy(path.join(ROOT, file), path.join(folder, path.basename(file)));
  }

  const platform = `linux-${arch}`;
  const copied = new Set<string>();
  const copyPackage = (name: string, from: string): void => {
    if (copied.has(name)) return;
    copied.add(name);
    const source = installedPackage(name, from) ?? downloadPackage(name);
    fs.cpSync(source, path.join(folder, 'node_modules', name), {
      recursive: true,
      filter: (file) => !isUnneeded(path.relative(source, file), platform),
    });
    const manifest = readJson<Dependencies>(source, 'package.json');
    // An addon has one optional package per platform.
    const binaries = Object.keys(manifest.optionalDependencies ?? {}).filter(
      (one) => one.endsWith(platform) || one.endsWith(`${platform}-gnu`),
    );
    for (const needed of [...Object.keys(manifest.dependencies ?? {}), ...binaries]) {
      copyPackage(needed, source);
    }
  };
  for (const name of NATIVE_PACKAGES) copyPackage(name, ROOT);
  return [...copied];
}

/** True for other platforms' binaries, C and C++ sources, and nested packages (copied separately). */
function isUnneeded(file: string, platform: string): boolean {
  const parts = file.split(path.sep);
  if (parts[0] === 'node_modules' || /^musl_|\.musl\.node$/.test(file)) return true;
  if (parts[0] === 'prebuilds' && parts.length > 1 && parts[1] !== platform) return true;
  if (/^licen[cs]e/i.test(path.basename(file))) return false;
  return /\.(c|cc|h|hh|inc|S|asm|md|d\.ts|bare)$|CMakeLists\.txt$/.test(file);
}

function installedPackage(name: string, from: string): string | null {
  const paths = createRequire(path.join(from, 'package.json')).resolve.paths(name) ?? [];
  for (const directory of paths) {
    const found = path.join(directory, name);
    if (fs.existsSync(path.join(found, 'package.json'))) return fs.realpathSync(found);
  }
  return null;
}

/** npm installs only this machine's binaries. This fetches another, as the lock file pins it. */
function downloadPackage(name: string): string {
  const locked = readJson<LockFile>(ROOT, 'package-lock.json').packages[`node_modules/${name}`];
  if (locked === undefined) throw new Error(`package ${name} is not in package-lock.json`);
  const folder = temporaryFolder();
  run('npm', ['pack', `${name}@${locked.version}`, '--pack-destination', folder]);
  const tarball = path.join(folder, fs.readdirSync(folder)[0]!);
  verifyChecksum(name, `sha512-${digest(tarball, 'sha512', 'base64')}`, locked.integrity);
  run('tar', ['-xzf', tarball, '-C', folder, '--no-same-owner']);
  return path.join(folder, 'package');
}
