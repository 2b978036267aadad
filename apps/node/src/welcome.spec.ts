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

test('says where the data are, and the first command by the name that the path has', () => {
  const text = welcomeText({ ...OPTIONS, searchPath: `/nowhere${path.delimiter}${bin}` });
  expect(text).toContain('Data directory: /home/ann/default.etcd\n');
  expect(text).toContain('\n  conclavectl put greeting hello\n');
});

test('names the whole file where no other terminal finds the command, as with npx', () => {
  const ofNpx = path.join(bin, 'node_modules', '.bin');
  fs.mkdirSync(ofNpx, { recursive: true });
  fs.writeFileSync(path.join(ofNpx, 'conclavectl'), '');
  const text = welcomeText({ ...OPTIONS, searchPath: ofNpx });
  expect(text).toContain('\n  /opt/conclave/dist/conclavectl.js put greeting hello\n');
});

test('a port of its own is part of the command', () => {
  const text = welcomeText({
    ...OPTIONS,
    clientUrl: 'http://127.0.0.1:12379',
    searchPath: bin,
  });
  expect(text).toContain('\n  conclavectl --endpoints 127.0.0.1:12379 put greeting hello\n');
});

test('no command is promised where certificates are needed', () => {
  const text = welcomeText({ ...OPTIONS, clientUrl: 'https://localhost:2379' });
  expect(text).toContain('https://localhost:2379');
  expect(text).not.toContain('put');
});
