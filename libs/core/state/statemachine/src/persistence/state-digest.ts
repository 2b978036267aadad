import { type EngineReader, crc32c, equalBytes } from '@conclave/base';
import { GAPS_ROW } from '@conclave/mvcc';
import type { Machine } from '../types.js';
import { MetaKey, RowKind, encodeNumbers, scanRows } from './rows.js';

/** The other rows describe the new cluster, or depend on the tool that restored the state. */
const { META, LEASE, AUTH, USER, ROLE, QUOTA, V2_HEAD, V2_NODE } = RowKind;
const KINDS = [LEASE, AUTH, USER, ROLE, QUOTA, V2_HEAD, V2_NODE, GAPS_ROW[0] as number, META];

/**
 * Returns a 32-bit digest of a restored state, which all members of the new cluster must share. It is
 * 0 only for the state of a cluster that was not restored. `reader` must hold the state of `machine`.
 */
export function digestState(
  { store, feature }: Pick<Machine, 'store' | 'feature'>,
  reader: EngineReader,
  done: (failure: string | null, digest: number) => void,
): void {
  store.hashKv(0, (result) => {
    if (!result.ok) return done(result.code, 0);
    let digest = crc32c(
      encodeNumbers(feature, result.hash, store.revision, store.compactRevision + 1),
    );
    let isEmpty = feature === 0 && store.revision <= 1;
    scanRows(
      reader,
      KINDS,
      (kind, { key, value }) => {
        if (kind === META && !equalBytes(key, MetaKey.RECOVERY)) return null;
        digest = crc32c(encodeNumbers(digest, crc32c(key), crc32c(value)));
        isEmpty = false;
        return null;
      },
      (failure) => done(failure, isEmpty ? 0 : digest || 1),
    );
  });
}
