/** Reads the position, members and epochs of a state, without loading its key index. */
import type { EngineReader, EngineRow } from '@conclave/base';
import { DecodeError } from '@conclave/wire';
import { type Epoch, History } from '../history.js';
import { Membership } from '../membership.js';
import type { MemberRecord } from '../types.js';
import { RowKind, type StateMeta, readStateMeta, scanRows } from './rows.js';

export interface StateSummary extends StateMeta {
  readonly members: readonly MemberRecord[];
  readonly epochs: readonly Epoch[];
}

export function readStateSummary(
  reader: EngineReader,
  done: (failure: string | null, summary: StateSummary | null) => void,
): void {
  const membership = new Membership();
  const history = new History();
  const visit = (kind: number, row: EngineRow): string | null => {
    try {
      return kind === RowKind.MEMBER ? membership.restoreMember(row) : history.restore(row);
    } catch (error) {
      if (error instanceof DecodeError) return `state: cannot decode row: ${error.message}`;
      throw error;
    }
  };
  readStateMeta(reader, (failure, meta) => {
    if (meta === null) return done(failure, null);
    scanRows(reader, [RowKind.MEMBER, RowKind.EPOCH], visit, (error) => {
      if (error !== null) return done(error, null);
      done(null, { ...meta, members: membership.members, epochs: history.epochs });
    });
  });
}
