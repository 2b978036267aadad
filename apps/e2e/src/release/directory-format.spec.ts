/** Opens the saved data directories of both versions, whose key `logged` is only in the WAL. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SEGMENT_FLAGS, memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, healthy, runApp, startApp, until } from '../testing/process.js';

const SAVED = join(__dirname, '../../testdata/release/directory-formats.tar.xz');
let dataDir: string;
let clientUrl: string;
let member: TestProcess | undefined;
afterEach(() => member?.stop('SIGKILL'));

const at = (name: string): string => join(dataDir, 'member', name);

async function open(version: string): Promise<void> {
  const root = fs.mkdtempSync(join(tmpdir(), 'conclave-e2e-'));
  execFileSync('tar', ['-xJf', SAVED, '-C', root]);
  dataDir = join(root, version);
  await restart();
}

async function restart(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
  await member?.stop(signal);
  const [client, peer] = await freePorts(2);
  clientUrl = `http://127.0.0.1:${client}`;
  const flags = memberAddressFlags({
    name: 'm',
    dataDir,
    clientUrl,
    peerUrl: `http://127.0.0.1:${peer}`,
  });
  member = startApp('node', [...flags, ...SEGMENT_FLAGS]);
  await healthy({ name: 'm', clientUrl, process: member });
  expect((await runApp('cli', ['--endpoints', clientUrl, 'get', 'a', 'z'])).stdout).toBe(
    'flushed\n1\nlogged\n2\n',
  );
}

function deleteLogs(pattern: RegExp): void {
  for (const name of fs.readdirSync(at(''), { recursive: true, encoding: 'utf8' }))
    if (pattern.test(name)) fs.rmSync(at(name), { recursive: true, force: true });
}

test('version 1 is converted, and then needs nothing that is named like a log', async () => {
  await open('1');
  await until('the conversion', () => fs.existsSync(at('raft')));
  await member?.stop('SIGKILL');
  deleteLogs(/log/i);
  await restart();
});

test('version 1 survives a cleanup job immediately before a shutdown', async () => {
  await open('1');
  deleteLogs(/\.log$/);
  await restart('SIGTERM');
});

test('version 2 opens, and the running member replaces its WAL and small files', async () => {
  await open('2');
  for (const name of ['raft', 'identity']) fs.renameSync(at(name), join(dataDir, `lost-${name}`));
  const lines = ['compacted Raft logs', 'restored a deleted or altered file'];
  await until('the repairs', () => lines.every((line) => member?.output.includes(line)), 60_000);
  await restart();
});
