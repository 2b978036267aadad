import { TestWorkspace } from '../testing/workspace.js';
import { checkFeatureNumber, checkVersions, propagateVersion } from './versions.js';

test('reports each file with an old version until the version is propagated', () => {
  const workspace = new TestWorkspace();
  const packages = { '': { version: '1.2.3' }, 'libs/core/raft': { version: '1.2.3' } };
  workspace.write('package-lock.json', { packages: { ...packages, 'node_modules/ws': {} } });
  expect(checkVersions(workspace.root)).toEqual([]);
  workspace.write('package.json', { version: '1.3.0' });
  expect(checkVersions(workspace.root)).toEqual(
    [
      'libs/core/base/package.json',
      'libs/core/platform/process/package.json',
      'libs/core/raft/package.json',
      'libs/test-support/testkit/package.json',
      'apps/cli/package.json',
      'libs/core/platform/process/src/version.ts',
      'libs/client/python/pyproject.toml',
      'deploy/helm/Chart.yaml, version',
      'deploy/helm/Chart.yaml, appVersion',
      'package-lock.json, ""',
      'package-lock.json, "libs/core/raft"',
    ].map((where) => `${where}: 1.2.3, but package.json has 1.3.0`),
  );
  propagateVersion(workspace.root);
  expect(checkVersions(workspace.root)).toEqual([]);
});

test('reports a dependency whose version differs from the one that the root installs', () => {
  const workspace = new TestWorkspace();
  workspace.write('package.json', { version: '1.2.3', dependencies: { koffi: '3.0.0' } });
  workspace.addPackage('apps/cli', { koffi: '3.1.0' });
  expect(checkVersions(workspace.root)).toEqual([
    'apps/cli/package.json: koffi 3.1.0, but package.json has 3.0.0',
  ]);
});

test('the feature number cannot rise without a new version', () => {
  const workspace = new TestWorkspace();
  const released = '## 1.2.3 (feature number 4)\n';
  workspace.write('CHANGELOG.md', released);
  expect(checkFeatureNumber(workspace.root, 4)).toEqual([]);
  expect(checkFeatureNumber(workspace.root, 5)).toEqual([
    expect.stringContaining('raise the version'),
  ]);
  workspace.write('package.json', { version: '1.3.0' });
  expect(checkFeatureNumber(workspace.root, 5)).toEqual([
    'CHANGELOG.md: the first section must be "## 1.3.0 (feature number 5)"',
  ]);
  workspace.write('CHANGELOG.md', `## 1.3.0 (feature number 5)\n${released}`);
  expect(checkFeatureNumber(workspace.root, 5)).toEqual([]);
});
