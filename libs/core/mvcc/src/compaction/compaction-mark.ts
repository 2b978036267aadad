import type { EngineOp } from '@conclave/base';
import { metaRow, rowIsVersion } from '../encoding/rows.js';

/**
 * Returns the compaction step that an engine operation performs, or null if it is unrelated to
 * compaction. Crash tests use it to stop a member at each step.
 */
export function compactionMark(op: EngineOp): 'scheduled' | 'dropped' | 'finished' | null {
  if (op.type === 'delete-range' || op.type === 'insert') return null;
  if (op.type === 'delete') return rowIsVersion(op.key) ? 'dropped' : null;
  for (const name of ['scheduled', 'finished'] as const) {
    const row = metaRow(name);
    if (op.key.length === row.length && row.every((byte, i) => byte === op.key[i])) return name;
  }
  return null;
}
