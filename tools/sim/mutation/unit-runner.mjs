// Runs a package's unit tests from one bundle with a minimal runner and Jest's `expect`, and stops
// at the first failure. This takes a fifth of Jest's time, which is mostly start-up and transforms.
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { build } from 'esbuild';
import { root } from '../build.mjs';

/** Property tests run last because they are slow. */
const LATE = /\.prop\.spec/;
/** A limit on CPU time, so that a busy machine does not kill a mutant. The raft tests need 4 s. */
const CPU_SECONDS_MAX = 15;
const WALL_MS_MAX = 300_000;

const RUNNER = `
const { expect } = require('expect');
const waiting = [];
let names = [];
const group = (name, body) => {
  names.push(name);
  body();
  names.pop();
};
const one = (name, body) => waiting.push({ name: [...names, name].join(' / '), body });
const each = (run) => (table) => (name, body) => {
  for (const row of table) {
    const list = Array.isArray(row) ? row : [row];
    run(name + ' ' + String(list[0]), () => body(...list));
  }
};
Object.assign(globalThis, { expect, describe: group, test: one, it: one });
group.each = each(group);
one.each = each(one);
module.exports = async () => {
  for (const { name, body } of waiting) {
    try {
      await body();
    } catch (error) {
      console.log(name);
      console.log(error);
      process.exit(1);
    }
  }
};
`;

/**
 * Runs the tests in `folder` with `mutant` ({file, text} or null) applied. Returns {ok, how}, where
 * `how` is 'timeout' or the name of the failed test.
 */
export async function runUnitTests(folder, mutant) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-unit-'));
  try {
    const outfile = path.join(directory, 'specs.cjs');
    await bundleSpecs(folder, mutant, outfile);
    return await run(outfile);
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
}

async function bundleSpecs(folder, mutant, outfile) {
  const source = path.join(root, folder);
  const specs = fs
    .readdirSync(source, { recursive: true })
    .filter((name) => name.endsWith('.spec.ts'))
    .sort((a, b) => Number(LATE.test(a)) - Number(LATE.test(b)) || (a < b ? -1 : 1));
  const lines = [`const run = require('unit-runner');`];
  for (const name of specs) lines.push(`require(${JSON.stringify(`./${name}`)});`);
  lines.push('run();');
  await build({
    stdin: { contents: lines.join('\n'), resolveDir: source, loader: 'js' },
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'cjs',
    conditions: ['@conclave/source'],
    define: { __dirname: JSON.stringify(source) },
    external: ['expect'],
    logLevel: mutant === null ? 'warning' : 'silent',
    plugins: [{ name: 'unit', setup: (context) => configure(context, mutant) }],
  });
}

function configure(context, mutant) {
  context.onResolve({ filter: /^unit-runner$/ }, () => ({ path: 'runner', namespace: 'unit' }));
  context.onLoad({ filter: /.*/, namespace: 'unit' }, () => ({
    contents: RUNNER,
    resolveDir: root,
    loader: 'js',
  }));
  if (mutant === null) return;
  context.onLoad({ filter: /\.ts$/ }, ({ path: loaded }) =>
    loaded === mutant.file ? { contents: mutant.text, loader: 'ts' } : undefined,
  );
}

function run(outfile) {
  const command = `ulimit -t ${CPU_SECONDS_MAX}; exec "$0" --max-old-space-size=700 "$1"`;
  const child = spawn('/bin/sh', ['-c', command, process.execPath, outfile], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'ignore'],
    env: { ...process.env, NODE_PATH: path.join(root, 'node_modules') },
  });
  let output = '';
  child.stdout.on('data', (bytes) => {
    if (output.length < 4096) output += bytes;
  });
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => child.kill('SIGKILL'), WALL_MS_MAX);
    child.on('error', reject);
    child.on('close', (code) => {
      clearTimeout(timer);
      resolve({ ok: code === 0, how: code === null ? 'timeout' : (output.split('\n')[0] ?? '') });
    });
  });
}
