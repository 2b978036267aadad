/**
 * Verifies stored records against the checksums in the key index, one slice at a time.
 *
 * HashKV is computed from those checksums, so only this check finds a record that is missing or was
 * altered on disk. It bypasses the caches, and does not block compaction.
 */
import { type ByteString, crc32c } from '@conclave/base';
import { versionRow } from '../encoding/rows.js';
import type { VersionPosition } from '../key-index/key-index.js';
import { failureText } from '../records/record-store.js';
import type { StoreState } from '../state.js';
import type { StoredVersion } from '../types.js';

const SLICE_BYTES = 512 * 1024;

export interface ScrubSlice {
  /** The position to continue from, or null after the last version. */
  readonly next: VersionPosition | null;
  readonly versions: number;
  readonly bytes: number;
  /** The versions whose records are missing or differ. */
  readonly damaged: readonly VersionPosition[];
}

/** Verifies the versions at `from`. `done` receives null if the state was replaced meanwhile. */
export function scrubSlice(
  state: StoreState,
  from: VersionPosition,
  done: (slice: ScrubSlice | null) => void,
): void {
  const { index, records, options } = state;
  const expected: (VersionPosition & { readonly crc: number })[] = [];
  const rows: Uint8Array[] = [];
  let visited = 0;
  let bytes = 0;
  const visit = (key: ByteString, { main, sub, tombstone, crc, size }: StoredVersion): boolean => {
    if (main <= records.overlay.engineMain) {
      expected.push({ key, main, sub, crc });
      rows.push(versionRow(main, sub, tombstone));
      bytes += size;
    }
    return ++visited < options.rangeSliceRows && bytes < SLICE_BYTES;
  };
  const next = index.scan(from, {
    packed: (version) => visit(version.key, version),
    resident: (history, i) => visit(history.key, history.stored(i)),
  });
  const { epoch } = records;
  records.engine.get(rows, (failure, values) => {
    if (records.epoch !== epoch) return done(null);
    if (failure !== null) return state.failed(failureText('scrub', failure));
    const damaged = expected.filter(({ key, main, sub, crc }, i) => {
      const record = values[i] ?? null;
      if (record !== null) return (crc32c(record) | 0) !== crc;
      // A compaction deletes rows, and repeats the deletion if a crash interrupted it.
      const history = index.get(key);
      return (
        history !== undefined &&
        history.exact(main, sub) >= history.droppedBy(state.compactRevision)
      );
    });
    done({ next, versions: rows.length, bytes, damaged });
  });
}
