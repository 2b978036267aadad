import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { linkedLibraries, linkedNotices } from '../build/linked-libraries.js';
import { ROOT, readJson, readText } from '../workspace/files.js';
import { chartArchive } from './chart-archive.js';
import { digest } from './host.js';
import { NODE_VERSION } from './linux/pins.js';

interface LockEntry {
  readonly dependencies?: Record<string, string>;
  readonly optionalDependencies?: Record<string, string>;
}

test('the chart archive is a tar file with the content of linked files', () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-chart-'));
  try {
    const archive = chartArchive(path.join(ROOT, 'deploy/helm'), 'conclave');
    fs.writeFileSync(path.join(folder, 'chart.tgz'), archive);
    execFileSync('tar', ['-xzf', 'chart.tgz'], { cwd: folder });
    for (const file of ['Chart.yaml', 'templates/members.yaml', 'files/alerts.yml']) {
      expect(readText(folder, `conclave/${file}`)).toBe(readText(ROOT, `deploy/helm/${file}`));
    }
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
});

// If a release changes a configuration file that the user has edited, dpkg stops the upgrade with a
// question. One of the answers replaces the member's settings.
test('the configuration file of the packages is the same as in version 0.1.0', () => {
  expect(digest(path.join(ROOT, 'deploy/systemd/conclave-node.default'))).toBe(
    '1fd14dcc6f0b6c3a4627015016730134677a95f097321cc09311b4070e210f40',
  );
});

// npm can drop the optional packages of other platforms when it updates the lock file.
test.each(['x64', 'arm64'])('every native addon of the image has a binary for linux-%s', (arch) => {
  const { packages } = readJson<{ packages: Record<string, LockEntry> }>(ROOT, 'package-lock.json');
  const platform = `linux-${arch}`;
  const missing = [...Object.keys(packages['']?.dependencies ?? {}), 'esbuild'].filter((name) => {
    const optional = Object.keys(packages[`node_modules/${name}`]?.optionalDependencies ?? {});
    const binary = optional.find(
      (one) => one.endsWith(platform) || one.endsWith(`${platform}-gnu`),
    );
    return binary === undefined
      ? !fs.existsSync(path.join(ROOT, 'node_modules', name, 'prebuilds', platform))
      : packages[`node_modules/${binary}`] === undefined;
  });
  expect(missing).toEqual([]);
});

test('the image has the Node.js version of the archives', () => {
  expect(readText(ROOT, 'Dockerfile')).toContain(`\nARG NODE_TAG=${NODE_VERSION}-`);
});

test('the notices and the bill of materials have the RocksDB version of the binary', () => {
  const rocksdb = [...linkedLibraries(ROOT).values()].flat().find(({ name }) => name === 'rocksdb');
  const binary = 'node_modules/rocksdb-native/prebuilds/linux-x64/rocksdb-native.node';
  const tag = `rocksdb_build_git_tag:v${rocksdb?.version}\0`;
  expect(fs.readFileSync(path.join(ROOT, binary)).includes(tag)).toBe(true);
  expect(linkedNotices(ROOT)).toContain(`  rocksdb ${rocksdb?.version} (`);
});
