import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { peerUrlError } from './initial-cluster.js';
import { loadConfig } from './load-config.js';

test.each([
  ['http://10.0.0.1:2380', null],
  ['http://[::1]:2380', null],
  ['HTTP://Etcd-0:2380', null],
  ['unix://localhost:1', null],
  ['10.0.0.1:2380', 'URL scheme must be http, https, unix, or unixs: 10.0.0.1:2380'],
  ['tcp://10.0.0.1:2380', 'URL scheme must be http, https, unix, or unixs: tcp://10.0.0.1:2380'],
  ['http://10.0.0.1', 'URL address does not have the form "host:port": http://10.0.0.1'],
  ['http://a:99999', 'URL address does not have the form "host:port": http://a:99999'],
  ['http://a b:1', 'URL address does not have the form "host:port": http://a b:1'],
  ['http://10.0.0.1:2380/x', 'URL must not contain a path: http://10.0.0.1:2380/x'],
  ['https://10.0.0.1:2380', null],
  ['unixs://', 'unixs:// does not include a socket path'],
])('validates the peer URL %s: %p', (url, error) => {
  expect(peerUrlError(url)).toBe(error);
});

describe('invalid bootstrap flags', () => {
  const directory = mkdtempSync(join(tmpdir(), 'founding-'));

  const WRONG = [
    ['--initial-cluster', 'old=http://10.0.0.1'],
    ['--initial-cluster', 'a=nonsense,=,b'],
    ['--initial-cluster', 'default=http://a:1,default=http://a:1'],
    ['--discovery', 'no-url'],
    ['--discovery-token', 'x'],
    ['--initial-cluster', 'default=http://a:1', '--discovery-srv', 'example.com'],
  ];

  test.each(WRONG)('are rejected for a new member: %s %s', (...flags) => {
    const result = loadConfig(['--data-dir', join(directory, 'none'), ...flags], {});
    expect(result).toMatchObject({ type: 'error', exitCode: 1 });
  });

  test.each(WRONG)('are ignored for a member with data: %s %s', (...flags) => {
    const dataDir = join(directory, 'member-is-there');
    mkdirSync(join(dataDir, 'member'), { recursive: true });
    writeFileSync(join(dataDir, 'member', 'identity'), '');
    expect(loadConfig(['--data-dir', dataDir, ...flags], {})).toMatchObject({ type: 'run' });
  });
});
