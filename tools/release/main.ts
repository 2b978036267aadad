/** `npm run release`: builds reproducible release files in dist/release. It publishes nothing. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { checkVersions } from '../checks/versions.js';
import { ROOT, readJson } from '../workspace/files.js';
import type { Manifest } from '../workspace/packages.js';
import { chartArchive } from './chart-archive.js';

const folder = path.join(ROOT, 'dist', 'release');
const { version } = readJson<Manifest>(ROOT, 'package.json');

const changes = git('status', '--porcelain');
if (changes !== '') fail('the checkout has uncommitted changes; commit or remove them', changes);
const problems = checkVersions(ROOT);
if (problems.length > 0) fail('the version is not the same everywhere', problems.join('\n'));

// The tarballs record file modes.
process.umask(0o022);
fs.rmSync(folder, { recursive: true, force: true });
fs.mkdirSync(folder, { recursive: true });
// Packing builds the programs through the `prepare` script, even if the user has disabled scripts.
pack(ROOT);
for (const name of ['client', 'test-server']) {
  run('node', ['tools/run.cjs', `tools/build/${name}-package.ts`]);
  pack(path.join(ROOT, 'dist/packages', name));
}
const npmPackages = fs.readdirSync(folder).sort();
// The name that Helm would choose is that of the server's npm package.
const chart = `conclave-chart-${version}.tgz`;
fs.writeFileSync(
  path.join(folder, chart),
  chartArchive(path.join(ROOT, 'deploy/helm'), 'conclave'),
);
const files = fs.readdirSync(folder).sort();
const sums = files.map((file) => `${sha256(path.join(folder, file))}  ${file}\n`).join('');
fs.writeFileSync(path.join(folder, 'SHA256SUMS'), sums);
console.log(`\nConclave ${version}, in dist/release:\n\n${sums}`);
console.log(nextSteps());

function pack(from: string): void {
  run('npm', ['pack', from, '--ignore-scripts=false', '--pack-destination', folder]);
}

/** Prints the output only if the command fails. */
function run(command: string, args: string[]): void {
  const isWindows = process.platform === 'win32';
  const result = spawnSync(command, args, { cwd: ROOT, encoding: 'utf8', shell: isWindows });
  if (result.status === 0) return;
  console.error(`${command} ${args.join(' ')} failed:\n${result.stdout}${result.stderr}`);
  process.exit(1);
}

function nextSteps(): string {
  const tag = `v${version}`;
  const isTagged = git('tag', '--points-at', 'HEAD').split('\n').includes(tag);
  const steps = [
    ...(isTagged ? [] : [`git tag ${tag}`]),
    `git push origin HEAD ${tag}`,
    ...npmPackages.map((file) => `npm publish --access public dist/release/${file}`),
    `docker buildx build --platform linux/amd64,linux/arm64 --tag REGISTRY/conclave:${version} --push .`,
    `helm push dist/release/${chart} oci://REGISTRY/charts`,
  ];
  return `Nothing is published yet. Next:\n\n${steps.map((step) => `  ${step}\n`).join('')}`;
}

function fail(reason: string, details: string): never {
  console.error(`${reason}:\n${details}`);
  process.exit(1);
}

function git(...args: string[]): string {
  return execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trimEnd();
}

function sha256(file: string): string {
  return createHash('sha256').update(fs.readFileSync(file)).digest('hex');
}
