/** The output of `snapshot status`. */
import { formatBytes } from '@conclave/base';
import type { DatabaseStatus } from '@conclave/migration/offline';
import type { CheckedBackup } from '@conclave/storage';
import { tableLines } from '../print/table.js';

export const STATUS_FORMATS = ['simple', 'json', 'table', 'fields'] as const;
type StatusFormat = (typeof STATUS_FORMATS)[number];

/** For an etcd snapshot, as etcdutl prints it. */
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
      return tableLines(HEADERS, [cellsOf(status)]);
    case 'simple':
      return [cellsOf(status).join(', ')];
  }
}

const HEADERS = ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION'];

function cellsOf({ hash, revision, totalKey, totalSize, version }: DatabaseStatus): string[] {
  return [hash.toString(16), String(revision), String(totalKey), formatBytes(totalSize), version];
}

/**
 * For a Conclave backup: etcdctl's fields, followed by Conclave's own in JSON and fields. The hash
 * is that of `endpoint hashkv`.
 */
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
      return tableLines(HEADERS, [cells]);
    case 'simple':
      return [cells.join(', ')];
  }
}
