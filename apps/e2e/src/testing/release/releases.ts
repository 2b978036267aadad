/** Shared setup of the tests that open the data of releases (`testdata/release`). */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TESTDATA_DIR } from '../paths.js';
import { type TestProcess, httpGet, runApp, until } from '../process.js';

/** Detects a hang; a busy machine must not reach it. */
export const TIMEOUT_MS = 200_000;

const TESTDATA = join(TESTDATA_DIR, 'release');

/** Extracts the stored cases of a release, or only the named ones, to `directory/RELEASE/CASE`. */
export function extractRelease(release: string, directory: string, ...cases: string[]): void {
  const paths = cases.map((name) => `${release}/${name}`);
  execFileSync('tar', ['-xJf', join(TESTDATA, `${release}.tar.xz`), '-C', directory, ...paths]);
}

export function readExpected<T>(caseDirectory: string): T {
  return JSON.parse(readFileSync(join(caseDirectory, 'expected.json'), 'utf8')) as T;
}

/** Returns the output of a command that must succeed. */
export async function conclavectl(...args: string[]): Promise<string> {
  const result = await runApp('cli', args, { timeoutMs: TIMEOUT_MS });
  if (result.code !== 0) throw new Error(`exit code ${result.code}: ${result.stderr}`);
  return result.stdout;
}

/** The flags that `snapshot restore` and a single-member cluster share. `peer` is `host:port`. */
export function identityFlags(dataDir: string, peer: string): string[] {
  return [
    '--name=m',
    `--data-dir=${dataDir}`,
    `--initial-cluster=m=http://${peer}`,
    `--initial-advertise-peer-urls=http://${peer}`,
  ];
}

/** The flags of a single-member cluster. `client` and `peer` are `host:port`. */
export function memberFlags(dataDir: string, client: string, peer: string): string[] {
  return [
    ...identityFlags(dataDir, peer),
    `--listen-peer-urls=http://${peer}`,
    `--listen-client-urls=http://${client}`,
    `--advertise-client-urls=http://${client}`,
  ];
}

/** Waits for status 200, and fails with the output of the process if it exits first. */
export async function waitUntilServing(
  server: TestProcess,
  endpoint: string,
  path = '/health',
): Promise<void> {
  const isServing = async (): Promise<boolean> => {
    if (server.exit !== null) throw new Error(`${endpoint} exited:\n${server.output}`);
    return (await httpGet(`http://${endpoint}${path}`)).status === 200;
  };
  await until(`status 200 from ${endpoint}${path}`, isServing, TIMEOUT_MS);
}
