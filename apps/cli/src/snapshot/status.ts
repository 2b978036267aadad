/** `snapshot status FILE`: what is in a backup or in a snapshot of etcd, after all of it was read and compared. */
import { bytesText } from '@conclave/base';
import { openDatabase } from '@conclave/migration';
import {
  type CheckedBackup,
  type Progress,
  checkDatabase,
  readBackupFile,
} from '@conclave/storage';
import { type DatabaseStatus, databaseStatus } from '../etcd/database-status.js';
import type { Output } from '../output.js';
import { isDatabase } from './restore.js';

export type StatusFormat = 'simple' | 'json' | 'table' | 'fields';

export const STATUS_FORMATS: readonly string[] = ['simple', 'json', 'table', 'fields'];

/** Throws with a text for the operator. */
export async function snapshotStatus(
  file: string,
  format: StatusFormat,
  out: Output,
  onProgress: Progress = () => undefined,
): Promise<void> {
  const lines = isDatabase(file)
    ? await databaseLines(file, format, onProgress)
    : statusLines(await readBackupFile(file), format);
  for (const line of lines) out.line(line);
}

async function databaseLines(
  file: string,
  format: StatusFormat,
  onProgress: Progress,
): Promise<readonly string[]> {
  const database = openDatabase(file);
  try {
    const backup = await checkDatabase(database, onProgress);
    if (backup !== null) return statusLines(backup, format);
    return etcdLines(await databaseStatus(database, onProgress), format);
  } finally {
    database.close();
  }
}

/** As etcdutl prints them. */
function etcdLines(status: DatabaseStatus, format: StatusFormat): readonly string[] {
  const { hash, revision, totalKey, totalSize, version } = status;
  switch (format) {
    case 'json':
      return [JSON.stringify(status)];
    case 'fields':
      return [
        `"Hash" : ${hash}`,
        `"Revision" : ${revision}`,
        `"Keys" : ${totalKey}`,
        `"Size" : ${totalSize}`,
        `"Version" : ${version}`,
      ];
    case 'table':
      return table(HEADS, cellsOf(status));
    case 'simple':
      return [cellsOf(status).join(', ')];
  }
}

const HEADS = ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION'];

function cellsOf({ hash, revision, totalKey, totalSize, version }: DatabaseStatus): string[] {
  return [hash.toString(16), String(revision), String(totalKey), bytesText(totalSize), version];
}

/** etcdctl's fields; ours behind them in JSON and fields. The hash is HashKV: see `endpoint hashkv`. */
function statusLines(info: CheckedBackup, format: StatusFormat): readonly string[] {
  const { head, end, bytes, sha256 } = info;
  const { revision, version } = head;
  const totals = { revision, totalKey: end.versions, totalSize: bytes, version };
  const more = {
    compactRevision: head.compactRevision,
    clusterId: head.clusterId,
    memberId: head.memberId,
    raftIndex: head.index,
    raftTerm: head.term,
    created: new Date(head.createdMs).toISOString(),
    sha256,
  };
  const hash = end.hash ?? 0;
  const cells = cellsOf({ hash, ...totals });
  switch (format) {
    case 'json':
      return [JSON.stringify({ hash, ...totals, ...more })];
    case 'fields':
      return Object.entries({ hash, ...totals, ...more }).map(
        ([name, value]) =>
          `"${name[0]?.toUpperCase()}${name.slice(1)}" : ${typeof value === 'string' ? JSON.stringify(value) : value}`,
      );
    case 'table':
      return table(HEADS, cells);
    case 'simple':
      return [cells.join(', ')];
  }
}

function table(heads: readonly string[], cells: readonly string[]): readonly string[] {
  const widths = heads.map((head, i) => Math.max(head.length, cells[i]?.length ?? 0) + 2);
  const rule = `+${widths.map((width) => '-'.repeat(width)).join('+')}+`;
  const head = heads.map((text, i) => {
    const left = Math.floor(((widths[i] as number) - text.length) / 2);
    return (' '.repeat(left) + text).padEnd(widths[i] as number);
  });
  const row = cells.map((text, i) => `${text} `.padStart(widths[i] as number));
  return [rule, `|${head.join('|')}|`, rule, `|${row.join('|')}|`, rule];
}
