/** Reads and writes etcd's database file format (bbolt). See README.md. */
export { leafRows } from './cursor.js';
export { BoltFile, pageSizes } from './file.js';
export {
  type KeyRevision,
  EtcdBucket,
  SNAPSHOT_BLOCK_BYTES,
  SNAPSHOT_SHA_BYTES,
  decodeKeyRevision,
  decodeNumber,
  encodeKeyRevision,
} from './etcd.js';
export { META_MAGIC, PAGE_HEAD_BYTES } from './format.js';
export {
  BranchBuilder,
  type KeyRewrite,
  PAGE_BYTES,
  type PageRef,
  encodeBranches,
  encodeLeaf,
  encodeMetaPages,
  encodeRoot,
  rewriteKey,
  rowBytes,
} from './pages.js';
export type { BoltResult, BoltRow } from './types.js';
