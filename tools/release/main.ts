/** `npm run release`: builds reproducible release files in dist/release. It publishes nothing. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { checkVersions } from '../checks/versions.js';
import { defineCommand, exitAfter, selection } from '../command.js';
import { ROOT, readJson } from '../workspace/files.js';
import type { Manifest } from '../workspace/packages.js';
import { chartArchive } from './chart-archive.js';
import { digest, run } from './host.js';
import { buildLinuxFiles } from './linux/archive.js';
import { checkNodeIsCurrent } from './linux/node-release.js';
import { ARCHITECTURES, type Architecture } from './linux/pins.js';

const folder = path.join(ROOT, 'dist', 'release');
const { version } = readJson<Manifest>(ROOT, 'package.json');
// The name that Helm would choose is that of the server's npm package.
const chart = `conclave-chart-${version}.tgz`;

const release = defineCommand(
  'Builds the release files in dist/release',
  { arch: ['', `architectures of the Linux files, among ${ARCHITECTURES.join(', ')} (all)`] },
  async ({ arch }) => {
    const architectures = selection('arch', arch, ARCHITECTURES) as Architecture[];
    checkSource();
    await checkNodeIsCurrent();
    // The tarballs record file modes.
    process.umask(0o022);
    fs.rmSync(folder, { recursive: true, force: true });
    fs.mkdirSync(folder, { recursive: true });
    const npmPackages = packNpmPackages();
    fs.writeFileSync(
      path.join(folder, chart),
      chartArchive(path.join(ROOT, 'deploy/helm'), 'conclave'),
    );
    for (const one of architectures) await buildLinuxFiles(one, folder);
    const files = fs.readdirSync(folder).sort();
    const sums = files.map((file) => `${digest(path.join(folder, file))}  ${file}\n`).join('');
    fs.writeFileSync(path.join(folder, 'SHA256SUMS'), sums);
    console.log(`\nConclave ${version}, in dist/release:\n\n${sums}`);
    console.log(nextSteps(npmPackages));
  },
);
exitAfter(release.run('npm run release --', process.argv.slice(2)));

function checkSource(): void {
  const changes = git('status', '--porcelain');
  if (changes !== '') fail('the checkout has uncommitted changes; commit or remove them', changes);
  const problems = checkVersions(ROOT);
  if (problems.length > 0) fail('the version is not the same everywhere', problems.join('\n'));
}

function packNpmPackages(): string[] {
  // Packing builds the programs through the `prepare` script, even if the user has disabled scripts.
  pack(ROOT);
  for (const name of ['client', 'test-server']) {
    run('node', ['tools/run.cjs', `tools/build/${name}-package.ts`]);
    pack(path.join(ROOT, 'dist/packages', name));
  }
  return fs.readdirSync(folder).sort();
}

function pack(from: string): void {
  run('npm', ['pack', from, '--ignore-scripts=false', '--pack-destination', folder]);
}

function nextSteps(npmPackages: readonly string[]): string {
  const tag = `v${version}`;
  const isTagged = git('tag', '--points-at', 'HEAD').split('\n').includes(tag);
  const build = `docker buildx build --platform linux/amd64,linux/arm64 --build-arg CONCLAVE_COMMIT=${git('rev-parse', 'HEAD')}`;
  const steps = [
    ...(isTagged ? [] : [`git tag ${tag}`]),
    `git push origin HEAD ${tag}`,
    ...npmPackages.map((file) => `npm publish --access public dist/release/${file}`),
    `${build} --tag REGISTRY/conclave:${version} --push .`,
    `${build} --target etcd --tag REGISTRY/conclave/etcd:${version} --push .`,
    `helm push dist/release/${chart} oci://REGISTRY/charts`,
    `gh release create ${tag} dist/release/*`,
  ];
  return `Nothing is published yet. Next:\n\n${steps.map((step) => `  ${step}\n`).join('')}`;
}

function fail(reason: string, details: string): never {
  console.error(`${reason}:\n${details}`);
  process.exit(1);
}

function git(...args: string[]): string {
  return run('git', args).trimEnd();
}
