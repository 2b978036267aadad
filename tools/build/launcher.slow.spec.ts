// Runs the launcher with a small program named conclavectl, so that it writes its cache on exit.
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';

const PROGRAM = `const { basename } = require('node:path');
console.log('one', basename(__filename), process.argv[2]);
if (process.argv[2] === 'fail') throw new Error('requested failure');
`;

let folder = '';
const file = (name: string) => path.join(folder, name);

beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'launcher-'));
  fs.copyFileSync(path.join(__dirname, 'launcher.cjs'), file('conclavectl.js'));
  fs.writeFileSync(file('conclavectl.program.js'), PROGRAM);
});
afterEach(() => fs.rmSync(folder, { recursive: true, force: true }));

function run(argument: string, env = {}, flags: string[] = []) {
  return spawnSync(process.execPath, [...flags, file('conclavectl.js'), argument], {
    encoding: 'utf8',
    env: { ...process.env, ...env },
  });
}

const OUTPUT = 'one conclavectl.program.js go\n';

test('a program runs the same before its code is cached and after', () => {
  expect(run('go').stdout).toBe(OUTPUT);
  const { mtimeMs } = fs.statSync(file('conclavectl.cache'));
  expect(run('go')).toMatchObject({ stdout: OUTPUT, stderr: '' });
  expect(fs.statSync(file('conclavectl.cache')).mtimeMs).toBe(mtimeMs);
});

test('recompiles a program that was replaced by one of the same length', () => {
  run('go');
  fs.writeFileSync(file('conclavectl.program.js'), PROGRAM.replace('one', 'two'));
  expect(run('go').stdout).toBe(OUTPUT.replace('one', 'two'));
  expect(run('go').stdout).toBe(OUTPUT.replace('one', 'two'));
});

test('a Node.js version without zlib.crc32 gets an error that names the supported versions', () => {
  fs.writeFileSync(file('old-node.js'), "delete require('node:zlib').crc32;");
  expect(run('go', {}, ['--require', file('old-node.js')])).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/^Conclave requires Node.js 20.19\+, 22.12\+, 24 or 26,/),
  });
});

test('ignores and replaces a corrupt cache', () => {
  run('go');
  const intact = fs.readFileSync(file('conclavectl.cache'));
  const damaged = Buffer.from(intact);
  damaged[damaged.length >> 1]! ^= 1;
  for (const bytes of [damaged, intact.subarray(0, 40), Buffer.alloc(0)]) {
    fs.writeFileSync(file('conclavectl.cache'), bytes);
    expect(run('go')).toMatchObject({ stdout: OUTPUT, stderr: '' });
    expect(fs.statSync(file('conclavectl.cache')).size).toBeGreaterThan(100);
  }
});

test('an error names the line of the program, with a cache, without, and with source maps', () => {
  const location = `${file('conclavectl.program.js')}:3`;
  expect(run('fail').stderr).toContain(location);
  run('go');
  expect(run('fail').stderr).toContain(location);
  expect(run('fail', {}, ['--enable-source-maps']).stderr).toContain(location);
});

test('writes the cache only to CACHE_DIRECTORY if it is set', () => {
  const cacheDirectory = file('cacheDirectory');
  fs.mkdirSync(cacheDirectory);
  expect(run('go', { CACHE_DIRECTORY: cacheDirectory }).stdout).toBe(OUTPUT);
  expect(fs.readdirSync(cacheDirectory)).toEqual(['conclavectl.cache']);
  expect(fs.existsSync(file('conclavectl.cache'))).toBe(false);
  expect(run('go', { CACHE_DIRECTORY: file('missing') })).toMatchObject({
    stdout: OUTPUT,
    stderr: '',
  });
});

describe('the debugger', () => {
  /** Prints whether the debugger is open, once SIGUSR2 has arrived after SIGUSR1. */
  const SIGNALED = `const alive = setInterval(() => undefined, 1_000);
process.on('SIGUSR2', () => {
  clearInterval(alive);
  console.log(process.listenerCount('SIGUSR1'), require('node:inspector').url() !== undefined);
});
for (const signal of ['SIGUSR1', 'SIGALRM', 'SIGUSR2']) process.kill(process.pid, signal);`;

  beforeEach(() => fs.writeFileSync(file('conclavectl.program.js'), SIGNALED));

  test('is not opened by SIGUSR1, and other signals without a meaning are ignored too', () => {
    expect(run('go')).toMatchObject({ status: 0, stdout: '1 false\n', stderr: '' });
  });

  test('is closed if it was opened before the launcher ran', () => {
    fs.writeFileSync(file('early.js'), "require('node:inspector').open(0);");
    expect(run('go', {}, ['--require', file('early.js')]).stdout).toBe('1 false\n');
  });

  test('stays open with --inspect', () => {
    expect(run('go', {}, ['--inspect=127.0.0.1:0']).stdout).toBe('1 true\n');
  });
});
