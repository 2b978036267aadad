// Bundles the simulator into one file, optionally with a mutant applied to the sources.
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

export const root = path.dirname(path.dirname(path.dirname(fileURLToPath(import.meta.url))));

/** Level 1 simulates consensus alone. Level 2 simulates complete members, gateways and clients. */
export const ENTRIES = {
  1: 'libs/test-support/sim/src/consensus/index.ts',
  2: 'libs/test-support/sim/src/cluster/index.ts',
};

/**
 * Returns the bundle's path and a function that removes it. Each of `patches` is an exact
 * replacement in one file, and must match exactly once so that a stale mutant is noticed. `replacement`
 * is a {file, text} that replaces a whole file.
 */
export async function bundleSimulator(entry = ENTRIES[1], patches = [], replacement = null) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-sim-'));
  const outfile = path.join(directory, 'sim.cjs');
  await build({
    entryPoints: [path.join(root, entry)],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'cjs',
    conditions: ['@conclave/source'],
    external: ['rocksdb-native', 'bufferutil', 'utf-8-validate'],
    sourcemap: 'inline',
    sourcesContent: false,
    keepNames: true,
    logLevel: replacement === null ? 'warning' : 'silent',
    plugins: [
      ...(patches.length > 0 ? [applyPatches(patches)] : []),
      ...(replacement === null ? [] : [replaceFile(replacement)]),
    ],
  });
  return { outfile, remove: () => fs.rmSync(directory, { recursive: true, force: true }) };
}

/** Applies the patches to `text`. Throws unless each matches exactly once. */
export function patched(text, patches) {
  for (const { find, replace, file } of patches) {
    const parts = text.split(find);
    if (parts.length !== 2) {
      throw new Error(`${file}: the pattern matches ${parts.length - 1} times: ${find}`);
    }
    text = parts.join(replace);
  }
  return text;
}

function applyPatches(patches) {
  const byFile = new Map();
  for (const patch of patches) {
    const file = path.join(root, patch.file);
    byFile.set(file, [...(byFile.get(file) ?? []), patch]);
  }
  return {
    name: 'applyPatches',
    setup(context) {
      const loaded = new Set();
      context.onLoad({ filter: /\.ts$/ }, (args) => {
        const own = byFile.get(args.path);
        if (own === undefined) return undefined;
        loaded.add(args.path);
        return { contents: patched(fs.readFileSync(args.path, 'utf8'), own), loader: 'ts' };
      });
      context.onEnd(() => {
        for (const file of byFile.keys()) {
          if (!loaded.has(file)) throw new Error(`${file}: not part of the bundle`);
        }
      });
    },
  };
}

function replaceFile({ file, text }) {
  return {
    name: 'replace-file',
    setup(context) {
      context.onLoad({ filter: /\.ts$/ }, ({ path: loaded }) =>
        loaded === file ? { contents: text, loader: 'ts' } : undefined,
      );
    },
  };
}
