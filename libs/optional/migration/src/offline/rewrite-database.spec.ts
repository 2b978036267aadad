import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  ClusterVersionSetRequest,
  RequestField,
  RequestHeader,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import { openDatabase } from '../etcd-files/open-database.js';
import { WalWriter } from '../testing/wal-writer.js';
import { numberBytes, textRow, writeDatabase } from '../testing/write-database.js';
import { migrateStorage } from './rewrite-database.js';

let dataDir = '';

/** Creates a directory whose WAL sets the cluster version to 3.6. */
beforeEach(() => {
  dataDir = fs.mkdtempSync(join(tmpdir(), 'etcdutl-'));
  const ver = ClusterVersionSetRequest.encode({ ver: '3.6.0' });
  const request = encodeInternalRaftRequest(
    RequestHeader.create(),
    RequestField.CLUSTER_VERSION_SET,
    ver,
  );
  new WalWriter(join(dataDir, 'member', 'wal')).entry(1, 2, request).state(2, 1).write();
  fs.mkdirSync(join(dataDir, 'member', 'snap'));
});
afterEach(() => fs.rmSync(dataDir, { recursive: true }));

const file = (): string => join(dataDir, 'member', 'snap', 'db');

function write(version: string | null): void {
  const rows = [textRow('consistent_index', numberBytes(1)), textRow('term', numberBytes(2))];
  if (version !== null) rows.push(textRow('storageVersion', encodeUtf8(version)));
  writeDatabase(file(), { meta: rows, key: [textRow('k', encodeUtf8('v'))] });
}

async function meta(): Promise<Record<string, string>> {
  const database = openDatabase(file());
  const found: Record<string, string> = {};
  for await (const rows of database.rows('meta')) {
    for (const { key, value } of rows)
      found[decodeUtf8(key)] = Buffer.from(value).toString('latin1');
  }
  database.close();
  return found;
}

const to = (minor: number, force = false): Promise<number> =>
  migrateStorage({ dataDir, minor, force });

test('upgrading from 3.5 adds the storage version and changes nothing else', async () => {
  write(null);
  const before = await meta();
  await to(7);
  expect(await meta()).toEqual({ ...before, storageVersion: '3.7.0' });
});

test('downgrading lowers the storage version, and removes it for 3.5', async () => {
  write('3.7.0');
  await to(6);
  expect(await meta()).toMatchObject({ storageVersion: '3.6.0' });
  await to(5, true);
  expect(Object.keys(await meta())).toEqual(['consistent_index', 'term']);
});

test('rejects a downgrade below the cluster version in the WAL, and leaves the file unchanged', async () => {
  write('3.7.0');
  const before = fs.readFileSync(file());
  await expect(to(5)).rejects.toThrow('cannot downgrade storage, WAL contains newer entries');
  expect(fs.readFileSync(file())).toEqual(before);
});
