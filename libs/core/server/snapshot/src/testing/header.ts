/** The header of a test state is the row `Mhead`, with its index and feature number in decimal. */
import { decodeUtf8, encodeUtf8, type EngineReader } from '@conclave/base';
import type { SnapshotMeta } from '@conclave/wire';
import type { SnapshotHeader } from '../types.js';

const CONF = {
  voters: [1n, 2n],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

export function meta(index: number): SnapshotMeta {
  return { index, term: 3, confState: CONF };
}

export function readHead(
  reader: EngineReader,
  done: (failure: string | null, head: SnapshotHeader | null) => void,
): void {
  reader.get([encodeUtf8('Mhead')], (failure, values) => {
    const value = values[0];
    if (failure !== null || value == null) return done('no header', null);
    const [index, feature] = decodeUtf8(value).split(' ').map(Number);
    done(null, { ...meta(index as number), feature: feature as number });
  });
}
