// Everything that is judged without running the product: boundaries, tidy, types, lint, format, drift of
// generated code and of the page of flags. Ends non-zero if anything is amiss; prints every fault.
// `--root FOLDER` judges another tree.
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { boundaryFaults } from './boundaries.mjs';
import { linkFaults } from './doc-links.mjs';
import { linkRooms } from './link-rooms.mjs';
import { tidyFaults } from './tidy.mjs';
import { versionFaults } from './versions.mjs';

const home = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const root = process.argv[2] === '--root' ? process.argv[3] : home;
let failed = 0;
linkRooms(home);

function report(name, faults) {
  if (faults.length === 0) {
    console.log(`ok    ${name}`);
    return;
  }
  failed++;
  console.log(`FAIL  ${name}`);
  for (const fault of faults) console.log(`      ${fault}`);
}

function command(name, file, args) {
  const bin = path.join(home, 'node_modules', '.bin', file);
  const run = spawnSync(fs.existsSync(bin) ? bin : file, args, { cwd: root, encoding: 'utf8' });
  const output = `${run.stdout ?? ''}${run.stderr ?? ''}`.trim();
  report(name, run.status === 0 ? [] : output.split('\n'));
}

report('boundaries', boundaryFaults(root));
report('tidy', tidyFaults(root));
report('links in the docs', linkFaults(root));
report('versions', versionFaults(root));
command('types', 'tsc', ['-b', '--pretty', 'false']);
command('types of tests', 'tsc', ['-p', 'tsconfig.spec.json', '--pretty', 'false']);
command('types of examples', 'tsc', ['-p', 'examples', '--pretty', 'false']);
// With types, so that a promise nobody waits for is found; an exception that nothing needs is a fault, too.
const strict = ['--type-aware', '--report-unused-disable-directives-severity=error'];
command('lint', 'oxlint', [...strict, 'libs', 'apps', 'tools', 'deploy', 'examples']);
command('format', 'oxfmt', ['--check', '.']);
const written = {
  'generated code': 'tools/codegen/main.mjs',
  'page of flags': 'tools/flags-page.mjs',
  'metrics reference': 'tools/metrics-page.mjs',
  'errors reference': 'tools/errors-page.mjs',
};
for (const [name, tool] of Object.entries(written)) {
  if (fs.existsSync(path.join(root, tool))) command(name, process.execPath, [tool, '--check']);
}
process.exitCode = failed === 0 ? 0 : 1;
