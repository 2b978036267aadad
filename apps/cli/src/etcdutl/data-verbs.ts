/** What etcdutl does with the data directory of an etcd that does not run: `defrag` and `migrate`. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { decodeUtf8, encodeUtf8, toByteString, bytesText } from '@conclave/base';
import { EtcdBucket } from '@conclave/bbolt';
import { EtcdDirectory, EtcdEntryType, isV2, openDatabase } from '@conclave/migration';
import type { EtcdDatabase } from '@conclave/storage';
import { ClusterVersionSetRequest, RequestField, decodeInternalRaftRequest } from '@conclave/wire';
import { ExitFault, TypedFault } from '../command-fault.js';
import { failureText } from '../endpoints.js';
import { rewriteDatabase } from '../etcd/rewrite-database.js';
import type { Output } from '../output.js';
import { ProgressBar } from '../snapshot/progress-bar.js';

const EXIT_TROUBLE = 1;
const VERSION_KEY = 'storageVersion';
/** Storage has a version since 3.6; before that it has none. */
const FIRST_WITH_VERSION = 6;
const MINOR_MIN = 5;

/** Throws an `ExitFault`. `err`: what a human wants to know. */
export async function defragData(dataDir: string, err: Output): Promise<void> {
  if (fs.existsSync(path.join(dataDir, 'member', 'identity'))) {
    err.line(
      `nothing to do: ${dataDir} is a Conclave data directory, and Conclave reclaims space automatically`,
    );
    return err.flush();
  }
  const file = path.join(dataDir, 'member', 'snap', 'db');
  const bar = new ProgressBar('defragmenting', process.stderr.isTTY ? err : null);
  try {
    const before = fs.statSync(file).size;
    const database = openDatabase(file);
    try {
      const progress = (bytes: number, of: number): void => bar.show(bytes, of);
      await rewriteDatabase(database, (_bucket, rows) => rows, progress);
    } finally {
      database.close();
      bar.end();
    }
    err.line(
      `defragmented ${file} from ${bytesText(before)} to ${bytesText(fs.statSync(file).size)}`,
    );
    err.flush();
  } catch (error) {
    const text = `Failed to defragment etcd data[${dataDir}] (${failureText(error)})`;
    throw new ExitFault(text, EXIT_TROUBLE);
  }
}

export interface StorageMigration {
  readonly dataDir: string;
  /** `6` of 3.6. */
  readonly minor: number;
  /** Also where entries of the log are newer than the target. */
  readonly force: boolean;
}

/** Throws a `TypedFault`. */
export function readTarget(version: string): number {
  const [, major, minor] = /^(\d{1,3})\.(\d{1,3})$/.exec(version) ?? [];
  if (major === undefined) {
    throw new TypedFault(
      `wrong target version format, expected "X.Y", got ${JSON.stringify(version)}`,
    );
  }
  if (major !== '3' || Number(minor) < MINOR_MIN) {
    throw new TypedFault(`target version "${version}" not supported. Minimal "3.5"`);
  }
  return Number(minor);
}

/** Throws an `ExitFault` with etcdutl's words. */
export async function migrateStorage(asked: StorageMigration, err: Output): Promise<void> {
  const { dataDir, minor, force } = asked;
  const say = (text: string): void => {
    err.line(text);
    err.flush();
  };
  const directory = await EtcdDirectory.open({ dataDir, walDir: null }, () => undefined);
  try {
    const { database } = directory;
    if (database === null)
      throw new ExitFault('an etcd v2 data directory has no storage version', EXIT_TROUBLE);
    const current = await storageMinor(database);
    if (current === minor) return say(`storage version up-to-date: 3.${minor}`);
    const newest = newestIn(directory);
    if (minor < current && newest > minor && !force) {
      throw new ExitFault(
        'cannot downgrade storage, WAL contains newer entries, as the target version ' +
          `(3.${minor}.0) is lower than the version (3.${newest}.0) detected from WAL logs`,
        EXIT_TROUBLE,
      );
    }
    const version = { key: encodeUtf8(VERSION_KEY), value: encodeUtf8(`3.${minor}.0`) };
    await rewriteDatabase(database, (bucket, rows) => {
      if (bucket !== EtcdBucket.meta) return rows;
      const others = rows.filter(({ key }) => toByteString(key) !== VERSION_KEY);
      if (minor < FIRST_WITH_VERSION) return others;
      const at = others.findIndex(({ key }) => toByteString(key) > VERSION_KEY);
      return others.toSpliced(at < 0 ? others.length : at, 0, version);
    });
    say(`updated storage version: 3.${current} to 3.${minor}`);
  } finally {
    directory.close();
  }
}

async function storageMinor(database: EtcdDatabase): Promise<number> {
  const value = await database.value(EtcdBucket.meta, VERSION_KEY);
  if (value !== null) return Number(/^3\.(\d+)/.exec(decodeUtf8(value))?.[1] ?? NaN);
  // What 3.5 has added; an older one has to run as 3.5 first.
  if ((await database.number(EtcdBucket.meta, 'term')) > 0) return MINOR_MIN;
  throw new ExitFault(
    'cannot detect storage schema version: missing term information',
    EXIT_TROUBLE,
  );
}

/** The newest version that the cluster has agreed on in what its log still has to apply. */
function newestIn({ wal }: EtcdDirectory): number {
  let newest = 0;
  for (
    let index = Math.max(wal.first, (wal.snapshot?.index ?? 0) + 1);
    index <= wal.last;
    index++
  ) {
    const { type, data } = wal.entry(index);
    if (type !== EtcdEntryType.NORMAL || data.length === 0 || isV2(data)) continue;
    const { field, body } = decodeInternalRaftRequest(data);
    if (field !== RequestField.CLUSTER_VERSION_SET) continue;
    const { ver } = ClusterVersionSetRequest.decode(body);
    newest = Math.max(newest, Number(/^3\.(\d+)/.exec(ver)?.[1] ?? 0));
  }
  return newest;
}
