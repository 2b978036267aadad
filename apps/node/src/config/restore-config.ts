/** Reads the flags that start a new cluster from a continuous backup. */
import { parseStoreUrl } from '@conclave/backup/store';
import type { NodeFlags } from './flag-table.js';

export interface RestoreConfig {
  readonly url: string;
  readonly keyFile: string | null;
  readonly bumpRevision: number;
  /** True if the cluster also uploads to `url`, so that its very first start finds no archive there. */
  readonly mayBeEmpty: boolean;
}

/** Returns null if `--restore-from` is not set. */
export function readRestoreConfig(read: NodeFlags, errors: string[]): RestoreConfig | null {
  const url = read.text('restore-from');
  if (url === '') return null;
  try {
    parseStoreUrl(url);
  } catch (error) {
    errors.push(`--restore-from: ${(error as Error).message}`);
  }
  return {
    url,
    keyFile: read.text('backup-key-file') || null,
    bumpRevision: read.number('restore-bump-revision'),
    mayBeEmpty: url === read.text('backup-url'),
  };
}
