import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ROOT, readJson, readText } from '../workspace/files.js';
import { chartArchive } from './chart-archive.js';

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
