/**
 * These tests use etcd 2 directories, which need no database. Committed entries and v2 keys are
 * found in the same way for etcd 3.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32c, decodeUtf8 } from '@conclave/base';
import {
  EtcdSnapFile,
  EtcdSnapshot,
  EtcdSnapshotMeta,
  V2Request,
  WalConfChange,
} from '@conclave/wire';
import { EtcdDirectory } from './data-directory.js';
import { WalWriter } from '../testing/wal-writer.js';
import { readV2Keys } from '../replay/v2-keys.js';

const ADD_NODE = 0;
const REMOVE_NODE = 1;
const CONF_CHANGE = 1;

const root = fs.mkdtempSync(join(tmpdir(), 'etcd-'));
let dataDir = '';
let made = 0;

beforeEach(() => (dataDir = join(root, String(made++))));
afterAll(() => fs.rmSync(root, { recursive: true }));

function logOf(node = 1n): WalWriter {
  return new WalWriter(join(dataDir, 'member', 'wal'), node);
}

function memberChange(type: number, nodeID: bigint): Uint8Array {
  return WalConfChange.encode(WalConfChange.create({ type, nodeID }));
}

function put(path: string, val: string): Uint8Array {
  return V2Request.encode(V2Request.create({ ID: 7n, method: 'PUT', path, val }));
}

async function opened<T>(look: (directory: EtcdDirectory) => T): Promise<T> {
  const directory = await EtcdDirectory.open({ dataDir, walDir: null }, () => undefined);
  try {
    return look(directory);
  } finally {
    directory.close();
  }
}

const committed = (): Promise<number> => opened((directory) => directory.committed);

test('every entry of a single voter is committed', async () => {
  const log = logOf().entry(1, 1, memberChange(ADD_NODE, 1n), CONF_CHANGE).state(1, 1);
  log.entry(2, 1, put('/1/a', 'b')).entry(3, 1).write();
  expect(await committed()).toBe(3);
});

test('with several voters, only the recorded commit index counts', async () => {
  const log = logOf().entry(1, 1, memberChange(ADD_NODE, 1n), CONF_CHANGE);
  log.entry(2, 1, memberChange(ADD_NODE, 2n), CONF_CHANGE).entry(3, 1).entry(4, 1).state(1, 3);
  log.write();
  expect(await committed()).toBe(3);
});

test('the entry that adds a second voter is the last one that a single voter commits alone', async () => {
  const log = logOf().entry(1, 1, memberChange(ADD_NODE, 1n), CONF_CHANGE).state(1, 1).entry(2, 1);
  log.entry(3, 1, memberChange(ADD_NODE, 2n), CONF_CHANGE).entry(4, 1).write();
  expect(await committed()).toBe(3);
});

test('a member commits alone again after the others are removed', async () => {
  const log = logOf().entry(1, 1, memberChange(ADD_NODE, 1n), CONF_CHANGE);
  log.entry(2, 1, memberChange(ADD_NODE, 2n), CONF_CHANGE);
  log.entry(3, 1, memberChange(REMOVE_NODE, 2n), CONF_CHANGE).state(1, 3).entry(4, 1).write();
  expect(await committed()).toBe(4);
});

test('v2 keys come from the latest intact snapshot and the entries after it', async () => {
  const saved = (index: number, store: string, damage = 0): void => {
    const metadata = EtcdSnapshotMeta.create({ index, term: 1, confState: { voters: [1n] } });
    const data = EtcdSnapshot.encode({ data: Buffer.from(store), metadata });
    const name = `${'1'.padStart(16, '0')}-${index.toString(16).padStart(16, '0')}.snap`;
    const file = EtcdSnapFile.encode({ crc: (crc32c(data) ^ damage) >>> 0, data });
    fs.mkdirSync(join(dataDir, 'member', 'snap'), { recursive: true });
    fs.writeFileSync(join(dataDir, 'member', 'snap', name), file);
  };
  const log = logOf().entry(1, 1, memberChange(ADD_NODE, 1n), CONF_CHANGE);
  log
    .entry(2, 1, put('/1/a', '1'))
    .snapshot(2, 1)
    .entry(3, 1, put('/1/b', '2'))
    .state(1, 3)
    .write();
  const node = (path: string, value: string, children: object | null): object => ({
    Path: path,
    CreatedIndex: 2,
    ModifiedIndex: 2,
    ExpireTime: '0001-01-01T00:00:00Z',
    Value: value,
    Children: children,
  });
  const store = {
    Root: node('/', '', { 1: node('/1', '', { a: node('/1/a', 'saved', null) }) }),
    CurrentIndex: 2,
    Stats: {},
    WatcherHub: { EventHistory: { StartIndex: 2, Queue: { Events: [] } } },
  };
  saved(2, JSON.stringify(store));
  saved(3, JSON.stringify({ ...store, CurrentIndex: 9 }), 1);
  const keys = await opened((directory) => {
    const v2 = readV2Keys(directory.saved, directory.wal, directory.committed);
    const events = [...(v2?.window.events ?? [])].map((event) => decodeUtf8(event.json));
    return [v2?.index, [...(v2?.tree.root.children?.values() ?? [])].map((n) => n.value), events];
  });
  expect(keys).toEqual([3, ['saved', '2'], [expect.stringContaining('"key":"/b"')]]);
});

test('does not mistake an etcd 3 directory without its database for etcd 2', async () => {
  logOf().entry(1, 1, put('/0/version', '3.4.0')).state(1, 1).write();
  await expect(committed()).rejects.toThrow(
    `${join(dataDir, 'member/snap/db')} is missing; etcd 3.4.0 stores its keys in this file`,
  );
});

test('explains what is wrong with a directory that is not an etcd data directory', async () => {
  await expect(committed()).rejects.toThrow(`${dataDir} does not exist`);
  fs.mkdirSync(join(dataDir, 'snap'), { recursive: true });
  await expect(committed()).rejects.toThrow(
    'no "member" subdirectory; specify its parent directory',
  );
  fs.mkdirSync(join(dataDir, 'member'));
  await expect(committed()).rejects.toThrow(
    'if etcd was started with --wal-dir, pass the same flag',
  );
  fs.writeFileSync(join(dataDir, 'member', 'identity'), '');
  await expect(committed()).rejects.toThrow('is already a Conclave data directory');
});
