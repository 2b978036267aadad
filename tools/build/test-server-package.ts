// Builds the npm package @conclave/test-server into dist/packages/test-server (or `--out FOLDER`).
// `--pack` also writes the tarball, next to the folder.
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { build } from 'esbuild';
import { ROOT } from '../workspace/files.js';
import { NODE_BUNDLE, pack, readPackageFlags, writePackageFiles } from './npm-package.js';

const SOURCE = path.join(ROOT, 'libs/test-support/test-server');
/** Only unused code refers to them, but the bundler would resolve them before it removes that code. */
const NATIVE_MODULES = ['@node-rs/crc32', 'koffi'];

const MANIFEST = {
  name: '@conclave/test-server',
  description: 'An in-memory Conclave server for tests of etcd and Conclave clients',
  keywords: ['conclave', 'etcd', 'etcd3', 'test', 'in-memory'],
  type: 'commonjs',
  main: './index.js',
  types: './index.d.ts',
  exports: {
    '.': { import: './index.mjs', require: './index.js' },
    './package.json': './package.json',
  },
};

/** The entry point's types refer to no other module, so the workspace does not have to be compiled. */
function writeDeclarations(out: string): void {
  const flags = '--ignoreConfig --noCheck --declaration --emitDeclarationOnly --stripInternal';
  const args = [...flags.split(' '), '--outDir', out, path.join(SOURCE, 'src/index.ts')];
  execFileSync(path.join(ROOT, 'node_modules/.bin/tsc'), args, { stdio: 'inherit' });
  fs.rmSync(path.join(out, 'messages.d.ts'));
}

async function main(): Promise<void> {
  const { out, shouldPack } = readPackageFlags('test-server');
  fs.rmSync(out, { recursive: true, force: true });
  const { metafile } = await build({
    ...NODE_BUNDLE,
    entryPoints: ['index.ts', 'worker.ts'].map((file) => path.join(SOURCE, 'src', file)),
    external: ['./worker.js', ...NATIVE_MODULES],
    format: 'cjs',
    outdir: out,
  });
  writeDeclarations(out);
  const esm = "export { startTestServer } from './index.js';\n";
  fs.writeFileSync(path.join(out, 'index.mjs'), esm);
  fs.writeFileSync(
    path.join(out, 'index.d.mts'),
    `${esm}export type { TestServer } from './index.js';\n`,
  );
  writePackageFiles(out, SOURCE, MANIFEST, [metafile]);
  if (shouldPack) pack(out, 'npm install --save-dev');
}

void main();
