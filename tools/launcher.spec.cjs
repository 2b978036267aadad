// The launcher with a small program in a folder of its own; as conclavectl it writes its cache at the end.
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');

const PROGRAM = `const { basename } = require('node:path');
console.log('one', basename(__filename), process.argv[2]);
if (process.argv[2] === 'fail') throw new Error('as asked');
`;

let folder = '';
const file = (name) => path.join(folder, name);

beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'launcher-'));
  fs.copyFileSync(path.join(__dirname, 'launcher.cjs'), file('conclavectl.js'));
  fs.writeFileSync(file('conclavectl.program.js'), PROGRAM);
});
afterEach(() => fs.rmSync(folder, { recursive: true, force: true }));

function run(argument, env = {}, flags = []) {
  return spawnSync(process.execPath, [...flags, file('conclavectl.js'), argument], {
    encoding: 'utf8',
    env: { ...process.env, ...env },
  });
}

const SAID = 'one conclavectl.program.js go\n';

test('a program runs the same before its code is cached and after', () => {
  expect(run('go').stdout).toBe(SAID);
  const { mtimeMs } = fs.statSync(file('conclavectl.cache'));
  expect(run('go')).toMatchObject({ stdout: SAID, stderr: '' });
  expect(fs.statSync(file('conclavectl.cache')).mtimeMs).toBe(mtimeMs);
});

test('a program that was replaced by one of the same length is compiled anew', () => {
  run('go');
  fs.writeFileSync(file('conclavectl.program.js'), PROGRAM.replace('one', 'two'));
  expect(run('go').stdout).toBe(SAID.replace('one', 'two'));
  expect(run('go').stdout).toBe(SAID.replace('one', 'two'));
});

test('a Node.js version without zlib.crc32 gets an error that names the supported versions', () => {
  fs.writeFileSync(file('old-node.js'), "delete require('node:zlib').crc32;");
  expect(run('go', {}, ['--require', file('old-node.js')])).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/^Conclave requires Node.js 20.19\+, 22.12\+/),
  });
});

test('a damaged cache is not believed, and replaced', () => {
  run('go');
  const whole = fs.readFileSync(file('conclavectl.cache'));
  const damaged = Buffer.from(whole);
  damaged[damaged.length >> 1] ^= 1;
  for (const bytes of [damaged, whole.subarray(0, 40), Buffer.alloc(0)]) {
    fs.writeFileSync(file('conclavectl.cache'), bytes);
    expect(run('go')).toMatchObject({ stdout: SAID, stderr: '' });
    expect(fs.statSync(file('conclavectl.cache')).size).toBeGreaterThan(100);
  }
});

test('an error names the line of the program, with a cache, without, and with source maps', () => {
  const place = `${file('conclavectl.program.js')}:3`;
  expect(run('fail').stderr).toContain(place);
  run('go');
  expect(run('fail').stderr).toContain(place);
  expect(run('fail', {}, ['--enable-source-maps']).stderr).toContain(place);
});

test('a cache goes to the folder that a service manager gives, and nowhere else', () => {
  const given = file('given');
  fs.mkdirSync(given);
  expect(run('go', { CACHE_DIRECTORY: given }).stdout).toBe(SAID);
  expect(fs.readdirSync(given)).toEqual(['conclavectl.cache']);
  expect(fs.existsSync(file('conclavectl.cache'))).toBe(false);
  expect(run('go', { CACHE_DIRECTORY: file('missing') })).toMatchObject({
    stdout: SAID,
    stderr: '',
  });
});
