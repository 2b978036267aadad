/** One version for all: what differs is named, and raising it writes it everywhere. */
const { execFileSync } = require('node:child_process');
const { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { dirname, join } = require('node:path');

const TOOL = join(__dirname, 'versions.mjs');

let root;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'conclave-versions-'));
  const room = { version: '1.2.3', dependencies: { koffi: '3.0.0' } };
  write('package.json', room);
  write('libs/platform/process/package.json', room);
  write('apps/cli/package.json', room);
  write('libs/platform/process/src/version.ts', "export const CONCLAVE_VERSION = '1.2.3';\n");
  const entries = {
    '': room,
    'libs/platform/process': room,
    'apps/cli': room,
    'node_modules/koffi': {},
  };
  write('package-lock.json', { version: '1.2.3', packages: entries });
});
afterEach(() => rmSync(root, { recursive: true }));

function write(file, value) {
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), typeof value === 'string' ? value : JSON.stringify(value));
}

function call(name) {
  const script = `import { ${name} } from ${JSON.stringify(TOOL)};
    console.log(JSON.stringify(${name}(${JSON.stringify(root)}) ?? null));`;
  const args = ['--input-type=module', '-e', script];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
}

test('a version raised in one place is missed in the others, until it is spread', () => {
  expect(call('versionFaults')).toEqual([]);
  write('package.json', { version: '1.3.0', dependencies: { koffi: '3.0.0' } });
  expect(call('versionFaults')).toEqual([
    'libs/platform/process/package.json: 1.2.3, but package.json has 1.3.0',
    'apps/cli/package.json: 1.2.3, but package.json has 1.3.0',
    'libs/platform/process/src/version.ts: 1.2.3, but package.json has 1.3.0',
    'package-lock.json, "": 1.2.3, but package.json has 1.3.0',
    'package-lock.json, "libs/platform/process": 1.2.3, but package.json has 1.3.0',
    'package-lock.json, "apps/cli": 1.2.3, but package.json has 1.3.0',
  ]);
  call('spreadVersion');
  expect(call('versionFaults')).toEqual([]);
  expect(readFileSync(join(root, 'libs/platform/process/src/version.ts'), 'utf8')).toContain(
    "'1.3.0'",
  );
});

test('a package that is installed beside the programs has the version that they were tested with', () => {
  write('apps/cli/package.json', { version: '1.2.3', dependencies: { koffi: '3.1.0' } });
  expect(call('versionFaults')).toEqual([
    'apps/cli/package.json: koffi 3.1.0, but package.json has 3.0.0',
  ]);
});
