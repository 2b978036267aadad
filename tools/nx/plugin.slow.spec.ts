import { execFileSync } from 'node:child_process';
import * as os from 'node:os';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';

const affectedTests = (file: string): string[] =>
  projects('--affected', `--files=${file}`, '-t', 'test');

function projects(...filters: string[]): string[] {
  const args = ['show', 'projects', ...filters, '--json'];
  const env = {
    ...process.env,
    NX_ISOLATE_PLUGINS: 'false',
    NX_WORKSPACE_DATA_DIRECTORY: os.tmpdir(),
  };
  const nx = path.join(ROOT, 'node_modules/.bin/nx');
  return JSON.parse(execFileSync(nx, args, { cwd: ROOT, env, encoding: 'utf8' })) as string[];
}

test('a source change affects dependents, and packages whose tests import it', () => {
  const affected = affectedTests('libs/core/transport/client-endpoints/src/index.ts');
  // Only the tests of the SDK import the client endpoints.
  expect(affected).toEqual(expect.arrayContaining(['gateway', '@conclave/sdk']));
  expect(affected).not.toContain('@conclave/raft');
});

test('a documentation change affects the tests that read the page', () => {
  const affected = affectedTests('docs/guides/operators/troubleshooting.md');
  expect(affected).toContain('@conclave/diagnostics');
  expect(affected).not.toContain('@conclave/sdk');
});

test('each app has a build target under the name of its folder', () => {
  expect(projects('-t', 'build').sort()).toEqual([
    'cli',
    'conclave',
    'console',
    'discovery',
    'gateway',
    'node',
  ]);
});
