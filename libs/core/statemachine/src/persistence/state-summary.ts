/** Reads the position, members and epochs of a state, without loading its key index. */
import type { EngineReader, EngineRow } from '@conclave/base';
import { DecodeError, type Entry, EntryType, MemberChange, decodeConfChange } from '@conclave/wire';
import { type Epoch, History, epochOf } from '../history.js';
import { Membership } from '../membership.js';
import type { MemberRecord } from '../types.js';
import { RowKind, type StateMeta, readStateMeta, scanRows } from './rows.js';

export interface StateSummary extends StateMeta {
  readonly members: readonly MemberRecord[];
  readonly epochs: readonly Epoch[];
  /** Updates `members` and `epochs` with the next log entry. Names and client URLs are not updated. */
  follow(entry: Entry): void;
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
  const follow = (entry: Entry): void => {
    const epoch = epochOf(entry);
    if (epoch !== null) history.start(epoch);
    if (entry.type !== EntryType.CONF_CHANGE) return;
    const change = decodeConfChange(entry.data);
    membership.change(change, MemberChange.decode(change.context));
  };
  readStateMeta(reader, (failure, meta) => {
    if (meta === null) return done(failure, null);
    scanRows(reader, [RowKind.MEMBER, RowKind.EPOCH], visit, (error) => {
      if (error !== null) return done(error, null);
      done(null, {
        ...meta,
        follow,
        epochs: history.epochs,
        get members() {
          return membership.members;
        },
      });
    });
  });
}
