import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { welcomeText } from './welcome.js';

const OPTIONS = {
  dataDirectory: '/home/ann/default.etcd',
  clientUrl: 'http://localhost:2379',
  script: '/opt/conclave/dist/conclave-node.js',
  searchPath: '',
};

let bin = '';
beforeEach(() => {
  bin = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-welcome-'));
  fs.writeFileSync(path.join(bin, 'conclavectl'), '');
});
afterEach(() => fs.rmSync(bin, { recursive: true }));

test('prints the data directory, and the bare command if it is on the PATH', () => {
  const text = welcomeText({ ...OPTIONS, searchPath: `/nowhere${path.delimiter}${bin}` });
  expect(text).toContain('Data directory: /home/ann/default.etcd\n');
  expect(text).toContain('\n  conclavectl put greeting hello\n');
});

test('prints the full path if the command is only on the PATH of npx', () => {
  const ofNpx = path.join(bin, 'node_modules', '.bin');
  fs.mkdirSync(ofNpx, { recursive: true });
  fs.writeFileSync(path.join(ofNpx, 'conclavectl'), '');
  const text = welcomeText({ ...OPTIONS, searchPath: ofNpx });
  expect(text).toContain('\n  /opt/conclave/dist/conclavectl.js put greeting hello\n');
});

test('adds --endpoints for a non-default port', () => {
  const text = welcomeText({
    ...OPTIONS,
    clientUrl: 'http://127.0.0.1:12379',
    searchPath: bin,
  });
  expect(text).toContain('\n  conclavectl --endpoints 127.0.0.1:12379 put greeting hello\n');
});

test('suggests no commands for an https URL', () => {
  const text = welcomeText({ ...OPTIONS, clientUrl: 'https://localhost:2379' });
  expect(text).toContain('https://localhost:2379');
  expect(text).not.toContain('put');
});
