/** Shared setup of the tests that compare this build with released commits (`testdata/release`). */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Status } from '@conclave/base';
import { METHODS_BY_PATH } from '@conclave/wire';
import { TESTDATA_DIR } from '../paths.js';
import { type TestProcess, httpGet, runApp, until } from '../process.js';
import type { RawCallError, RawClient } from '../clients/raw-client.js';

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

/** Returns the lines of a file in `8a0dfd4-surface`. */
export function surfaceLines(name: string): string[] {
  const file = join(TESTDATA, '8a0dfd4-surface', `${name}.txt`);
  return readFileSync(file, 'utf8').trimEnd().split('\n');
}

/** Returns the lines of a surface file that `actual` lacks. Additions to a surface are allowed. */
export function missingLines(name: string, actual: Iterable<string>): string[] {
  const present = new Set(actual);
  return surfaceLines(name).filter((line) => !present.has(line));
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

/** Unary methods that can block until a lock is released. */
const BLOCKING_METHODS = new Set(['/v3electionpb.Election/Campaign', '/v3lockpb.Lock/Lock']);
/** Ends a call that an empty request would leave open. */
const MALFORMED_MESSAGE = Uint8Array.of(0xff);

/**
 * Sends an empty request and returns `message` or `status CODE`. For a method that can stay open, it
 * returns `stream` unless the method is unimplemented.
 */
export async function probeMethod(client: RawClient, path: string): Promise<string> {
  const method = METHODS_BY_PATH.get(path);
  const isStream = method === undefined || method.clientStreaming || method.serverStreaming;
  if (!isStream && !BLOCKING_METHODS.has(path)) {
    return client.callBytes(path, new Uint8Array(0)).then(
      () => 'message',
      (error: RawCallError) => `status ${error.code}`,
    );
  }
  const stream = client.streamBytes(path);
  return new Promise((resolve) => {
    stream.on('data', () => stream.cancel());
    stream.on('error', () => undefined);
    stream.on('status', ({ code }: { code: number }) =>
      resolve(code === Status.UNIMPLEMENTED ? `status ${code}` : 'stream'),
    );
    stream.end(MALFORMED_MESSAGE);
  });
}
