/** `snapshot status FILE`: what is in a backup or in a snapshot of etcd, after all of it was read and compared. */
import { bytesText } from '@conclave/base';
import type { DatabaseStatus } from '@conclave/migration/offline';
import type { CheckedBackup } from '@conclave/storage';
import { tableLines } from '../print/table.js';

export const STATUS_FORMATS = ['simple', 'json', 'table', 'fields'] as const;
type StatusFormat = (typeof STATUS_FORMATS)[number];

/** As etcdutl prints them. */
export function etcdLines(status: DatabaseStatus, format: StatusFormat): readonly string[] {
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
      return tableLines(HEADS, [cellsOf(status)]);
    case 'simple':
      return [cellsOf(status).join(', ')];
  }
}

const HEADS = ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION'];

function cellsOf({ hash, revision, totalKey, totalSize, version }: DatabaseStatus): string[] {
  return [hash.toString(16), String(revision), String(totalKey), bytesText(totalSize), version];
}

/** etcdctl's fields; ours behind them in JSON and fields. The hash is HashKV: see `endpoint hashkv`. */
export function statusLines(info: CheckedBackup, format: StatusFormat): readonly string[] {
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
      return tableLines(HEADS, [cells]);
    case 'simple':
      return [cells.join(', ')];
  }
}
