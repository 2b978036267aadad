/**
 * Checks that the binaries in a folder need nothing from the system but a given glibc. It only reads
 * the files, so it works for any architecture.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { run } from '../host.js';
import { type Architecture, GLIBC_VERSION } from './pins.js';

const MACHINES = { x64: 'Advanced Micro Devices X86-64', arm64: 'AArch64' };
export const GLIBC_LIBRARY = /^(lib(c|m|dl|pthread|rt|util|resolv)|ld-linux-[\w-]+)\.so\.\d$/;

export interface ElfFile {
  readonly file: string;
  readonly machine: string;
  /** The symbol versions that the file requires, by shared library. */
  readonly needs: ReadonlyMap<string, readonly string[]>;
  readonly defines: readonly string[];
}

/** Throws if a requirement is not met. Returns the number of binaries. */
export function checkSymbolVersions(folder: string, arch: Architecture): number {
  const binaries = fs
    .readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => isElf(path.join(folder, file)))
    .map((file) => {
      const flags = ['--wide', '--file-header', '--dynamic', '--version-info'];
      return parseReadelf(
        file,
        run('readelf', [...flags, path.join(folder, file)], { LC_ALL: 'C' }),
      );
    });
  const problems = unmetRequirements(binaries, arch);
  if (problems.length === 0) return binaries.length;
  throw new Error(`the archive does not run on glibc ${GLIBC_VERSION}:\n${problems.join('\n')}`);
}

export function unmetRequirements(binaries: readonly ElfFile[], arch: Architecture): string[] {
  return binaries.flatMap(({ file, machine, needs }) => {
    if (machine !== MACHINES[arch]) return [`${file} is built for ${machine}`];
    return [...needs].flatMap(([library, versions]) => {
      const bundled = binaries.find((one) => one.file === `runtime/lib/${library}`);
      if (bundled === undefined && !GLIBC_LIBRARY.test(library))
        return [`${file} needs ${library}`];
      return versions
        .filter((version) => !(bundled?.defines.includes(version) ?? isInGlibc(version)))
        .map((version) => `${file} needs ${version} of ${library}`);
    });
  });
}

/** Names without a number, such as GLIBC_ABI_DT_RELR, are private or were added after 2.34. */
function isInGlibc(version: string): boolean {
  const number = /^GLIBC_([\d.]+)$/.exec(version)?.[1];
  return number !== undefined && number.localeCompare(GLIBC_VERSION, 'en', { numeric: true }) <= 0;
}

export function parseReadelf(file: string, output: string): ElfFile {
  const all = (pattern: RegExp, text = output): string[] =>
    [...text.matchAll(pattern)].map((match) => match[1]!);
  const needs = new Map(all(/\(NEEDED\).*\[(.+)\]/g).map((library) => [library, [] as string[]]));
  for (const block of output.split(/Version: \d+ +File: /).slice(1)) {
    needs.set(block.slice(0, block.indexOf(' ')), all(/Name: (\S+) +Flags:/g, block));
  }
  const [machine = 'an unknown machine'] = all(/Machine: +(.+)/g);
  return { file, machine, needs, defines: all(/Cnt: \d+ +Name: (\S+)/g) };
}

function isElf(file: string): boolean {
  return (
    fs.lstatSync(file).isFile() && fs.readFileSync(file).toString('latin1', 0, 4) === '\x7fELF'
  );
}
