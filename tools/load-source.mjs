// Loads values from the TypeScript sources without a prior build.
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));

/** Leaves out lazily imported modules, such as the implementation of each command. */
const SKIP_DYNAMIC_IMPORTS = {
  name: 'skip-dynamic-imports',
  setup(builder) {
    builder.onResolve({ filter: /^\./ }, ({ kind, path: file }) =>
      kind === 'dynamic-import' ? { path: file, external: true } : null,
    );
  },
};

/** Returns the exports of `contents`, a module whose imports are relative to the repository root. */
export async function loadSource(contents) {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: root, loader: 'ts' },
    bundle: true,
    write: false,
    platform: 'node',
    format: 'cjs',
    conditions: ['@conclave/source'],
    external: ['rocksdb-native', 'koffi', 'bcrypt'],
    plugins: [SKIP_DYNAMIC_IMPORTS],
    logLevel: 'error',
  });
  const module = { exports: {} };
  const run = new Function('module', 'exports', 'require', outputFiles[0].text);
  run(module, module.exports, createRequire(import.meta.url));
  return module.exports;
}
