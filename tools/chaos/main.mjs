// `npm run chaos -- --fault F --minutes M [--seed S]`: bundles and runs the chaos test runner of
// apps/e2e.
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = path.dirname(path.dirname(path.dirname(fileURLToPath(import.meta.url))));
const source = path.join(root, 'apps/e2e/src/testing/chaos/main.ts');
// The bundle must be as deep in the tree as its source, because it finds files by relative paths.
const output = path.join(root, 'apps/e2e/dist/chaos', `main-${process.pid}.cjs`);

await build({
  entryPoints: [source],
  outfile: output,
  bundle: true,
  platform: 'node',
  target: 'node20',
  format: 'cjs',
  conditions: ['@conclave/source'],
  sourcemap: 'inline',
  logLevel: 'warning',
});
const args = ['--enable-source-maps', output, ...process.argv.slice(2)];
const child = spawn(process.execPath, args, { stdio: 'inherit' });
child.on('exit', (code) => {
  fs.rmSync(output, { force: true });
  process.exit(code ?? 1);
});
