/** The steps that the published libraries, @conclave/client and @conclave/test-server, have in common. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import type { BuildOptions, Metafile } from 'esbuild';
import { ROOT, formatJson, readJson } from '../workspace/files.js';
import type { Manifest } from '../workspace/packages.js';
import { thirdPartyNotices } from './notices.js';

export const BUNDLE = {
  absWorkingDir: ROOT,
  bundle: true,
  metafile: true,
  conditions: ['@conclave/source'],
  logLevel: 'warning',
  legalComments: 'none',
} satisfies BuildOptions;

export const NODE_BUNDLE = {
  ...BUNDLE,
  platform: 'node',
  target: 'node20',
  // Removes the `require` calls for the optional native add-ons of `ws`.
  define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
} satisfies BuildOptions;

/** Reads `--out FOLDER`, which defaults to dist/packages/NAME, and `--pack`. */
export function readPackageFlags(name: string): { out: string; shouldPack: boolean } {
  const { values } = parseArgs({ options: { out: { type: 'string' }, pack: { type: 'boolean' } } });
  const out = path.resolve(values.out ?? path.join(ROOT, 'dist/packages', name));
  return { out, shouldPack: values.pack === true };
}

/** Writes package.json, the README and the licenses. `source` is the folder of the workspace package. */
export function writePackageFiles(
  out: string,
  source: string,
  manifest: { readonly name: string },
  bundles: readonly Metafile[],
): void {
  const { version, license, engines } = readJson<Manifest>(ROOT, 'package.json');
  const { name, ...fields } = manifest;
  const inputs = bundles
    .flatMap(({ outputs }) => Object.values(outputs))
    .flatMap((output) => Object.keys(output.inputs));
  fs.writeFileSync(
    path.join(out, 'package.json'),
    formatJson({ name, version, license, engines, ...fields }),
  );
  fs.writeFileSync(path.join(out, 'THIRD-PARTY-NOTICES.txt'), thirdPartyNotices(ROOT, inputs));
  fs.copyFileSync(path.join(ROOT, 'LICENSE'), path.join(out, 'LICENSE'));
  fs.copyFileSync(path.join(source, 'package-readme.md'), path.join(out, 'README.md'));
}

/** Writes the tarball next to the package's folder. `install` is the command that installs it. */
export function pack(out: string, install: string): void {
  const packed = spawnSync('npm', ['pack', '--silent', '--pack-destination', '..'], {
    cwd: out,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    shell: process.platform === 'win32',
  });
  if (packed.status !== 0) {
    console.error(`npm pack failed in ${out}`);
    process.exit(1);
  }
  const name = packed.stdout.trim();
  // npm records the path of the archive, so one outside the project would break `npm ci` elsewhere.
  const commands = `cp ${path.join(path.dirname(out), name)} . && ${install} ./${name}`;
  console.log(`In your project, copy and install the package, and commit the archive: ${commands}`);
}
