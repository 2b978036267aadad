/**
 * Keeps the root's version in every package, in the lock file, in the Helm chart, in the Python
 * client and in the programs. Also checks that packages are tested with the same native dependencies that
 * the root installs.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import type { LockFile } from '../generate/workspace-files.js';
import { formatJson, readJson, readText } from '../workspace/files.js';
import { type Manifest, readPackages } from '../workspace/packages.js';

const VERSION_FILE = 'libs/core/platform/process/src/version.ts';
const VERSION_LITERAL = /(?<=CONCLAVE_VERSION = ')[^']*(?=')/;
const RELEASE_HEADING = /^## (\S+) \(feature number (\d+)\)$/m;
const PYTHON_FILE = 'libs/client/python/pyproject.toml';
const PYTHON_VERSION = /(?<=^version = ")[^"]*/m;
const CHART_FILE = 'deploy/helm/Chart.yaml';
const CHART_VERSIONS = /^(version|appVersion): (.*)$/gm;

export function checkVersions(root: string): string[] {
  const { version, dependencies = {} } = readJson<Manifest>(root, 'package.json');
  const problems: string[] = [];
  const compare = (where: string, found: string | undefined, expected = version): void => {
    if (found !== expected) problems.push(`${where} ${found}, but package.json has ${expected}`);
  };
  for (const { directory, manifest } of readPackages(root)) {
    compare(`${directory}/package.json:`, manifest.version);
    for (const [name, pinned] of Object.entries(dependencies)) {
      const found = manifest.dependencies?.[name] ?? pinned;
      compare(`${directory}/package.json: ${name}`, found, pinned);
    }
  }
  compare(`${VERSION_FILE}:`, VERSION_LITERAL.exec(readText(root, VERSION_FILE))?.[0]);
  compare(`${PYTHON_FILE}:`, PYTHON_VERSION.exec(readText(root, PYTHON_FILE))?.[0]);
  for (const [, field, found] of readText(root, CHART_FILE).matchAll(CHART_VERSIONS)) {
    compare(`${CHART_FILE}, ${field}:`, found);
  }
  for (const [key, entry] of workspaceEntries(readJson(root, 'package-lock.json'))) {
    compare(`package-lock.json, "${key}":`, entry.version);
  }
  return problems;
}

/** The version's section of the changelog records its feature number, which must not change later. */
export function checkFeatureNumber(root: string, supported = FEATURE_SUPPORTED): string[] {
  const { version } = readJson<Manifest>(root, 'package.json');
  const [, newest, feature] = RELEASE_HEADING.exec(readText(root, 'CHANGELOG.md')) ?? [];
  if (newest !== version) {
    return [
      `CHANGELOG.md: the first section must be "## ${version} (feature number ${supported})"`,
    ];
  }
  if (Number(feature) === supported) return [];
  return [
    `version ${version} has feature number ${feature}, but the source supports ${supported}; ` +
      'raise the version with npm version, and add its section to CHANGELOG.md',
  ];
}

/** Writes the root's version to all other files that contain it. */
export function propagateVersion(root: string): void {
  const { version } = readJson<Manifest>(root, 'package.json');
  const write = (file: string, text: string): void => fs.writeFileSync(path.join(root, file), text);
  for (const { directory, manifest } of readPackages(root)) {
    write(`${directory}/package.json`, formatJson({ ...manifest, version }));
  }
  write(VERSION_FILE, readText(root, VERSION_FILE).replace(VERSION_LITERAL, version));
  write(PYTHON_FILE, readText(root, PYTHON_FILE).replace(PYTHON_VERSION, version));
  write(CHART_FILE, readText(root, CHART_FILE).replace(CHART_VERSIONS, `$1: ${version}`));
  const lock = readJson<LockFile>(root, 'package-lock.json');
  lock.version = version;
  for (const [, entry] of workspaceEntries(lock)) entry.version = version;
  write('package-lock.json', formatJson(lock));
}

/** Includes the root package, whose key is the empty string. */
function workspaceEntries(lock: LockFile): [string, { version?: string }][] {
  return Object.entries(lock.packages).filter(([key]) => !key.includes('node_modules/'));
}
