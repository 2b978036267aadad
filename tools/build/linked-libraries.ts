/**
 * The libraries that are compiled into the native addons. The addons' manifests do not list them, so
 * neither license tools nor vulnerability scanners find them. Their licenses are in `linked-licenses.txt`.
 */
import { readJson, readText } from '../workspace/files.js';
import type { Manifest } from '../workspace/packages.js';

export interface LinkedLibrary {
  readonly name: string;
  /** Undefined if neither the binary nor its sources record it. */
  readonly version: string | undefined;
  readonly license: string;
  readonly purl: string;
}

type Row = readonly [purl: string, license: string];

/** By exact version, so that the build fails until an updated addon has been reviewed. */
const LINKED: Readonly<Partial<Record<string, readonly Row[]>>> = {
  'rocksdb-native@3.18.1': [
    ['github/facebook/rocksdb@v10.5.1', 'Apache-2.0 AND BSD-3-Clause'],
    ['github/cyan4973/xxhash', 'BSD-2-Clause'],
    ['github/holepunchto/librocksdb@89452cd', 'Apache-2.0'],
    ['github/holepunchto/libjstl@7e31e67', 'Apache-2.0'],
  ],
  '@toondepauw/node-zstd@2.0.0': [
    ['github/facebook/zstd@v1.5.7', 'BSD-3-Clause'],
    ['cargo/zstd-safe@7.2.4', 'MIT'],
    ['cargo/napi@3.8.5', 'MIT'],
    ['github/rust-lang/rust@1.95.0', 'Apache-2.0'],
  ],
  '@node-rs/crc32@1.10.8': [
    ['cargo/crc32c@0.6.8', 'Apache-2.0'],
    ['cargo/crc32fast', 'Apache-2.0'],
    ['cargo/napi@3.12.1', 'MIT'],
    ['github/microsoft/mimalloc', 'MIT'],
    ['github/rust-lang/rust@1.98.1', 'Apache-2.0'],
  ],
  'bcrypt@6.0.0': [
    ['generic/openbsd-bcrypt', 'ISC AND BSD-4-Clause'],
    ['npm/node-addon-api', 'MIT'],
  ],
  'koffi@3.5.0': [['npm/node-addon-api', 'MIT']],
};

/** Returns the libraries of each native addon, by `name@version`. Throws for an unknown addon. */
export function linkedLibraries(root: string): Map<string, LinkedLibrary[]> {
  const { dependencies = {} } = readJson<Manifest>(root, 'package.json');
  return new Map(
    Object.entries(dependencies).map(([name, version]) => {
      const addon = `${name}@${version}`;
      const rows = LINKED[addon];
      if (rows !== undefined) return [addon, rows.map(toLibrary)];
      throw new Error(`list the libraries that ${addon} links in tools/build/linked-libraries.ts`);
    }),
  );
}

export function linkedNotices(root: string): string {
  const lists = [...linkedLibraries(root)].map(([addon, libraries]) => {
    const lines = libraries.map(({ name, version, license }) => {
      return `  ${name}${version === undefined ? '' : ` ${version}`} (${license})\n`;
    });
    return `The native addon ${addon} includes:\n${lines.join('')}\n`;
  });
  return lists.join('') + readText(root, 'tools/build/linked-licenses.txt');
}

function toLibrary([purl, license]: Row): LinkedLibrary {
  const [name = '', version] = purl.slice(purl.lastIndexOf('/') + 1).split(/@v?/);
  return { name, version, license, purl: `pkg:${purl}` };
}
