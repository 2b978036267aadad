/** Summarizes a member's state and log. Damage to one of them does not hide what the other holds. */
import type { Index, Term } from '@conclave/base';
import { type StateSummary, changesSummary, epochIdAt, epochOf } from '@conclave/statemachine';
import type { Entry, TimelinePosition } from '@conclave/wire';
import type { MemberIdentity } from '../formats/identities.js';
import type { DataSummary, ListedMember } from '../formats/recovery-status.js';

export interface Contents extends Pick<
  DataSummary,
  'lastIndex' | 'lastTerm' | 'epochs' | 'clusterFeature' | 'archiveId'
> {
  readonly members: readonly (ListedMember & { readonly isStandby?: true | undefined })[];
  /** The last entry that is known to be committed. */
  readonly committed: TimelinePosition;
  /** Absent if the state cannot be read. */
  readonly upgrade?: StateSummary['upgrade'] | undefined;
  /** A function, so that root's hash is never serialized with the rest. */
  readonly auth?: (() => StateSummary['auth']) | undefined;
  /** Why the member cannot run on this data, or null. */
  readonly damage: string | null;
  /** Set if the data is damaged, but `conclavectl recover continue` can use its state. */
  readonly salvage?: Salvage | undefined;
}

export interface Salvage {
  readonly identity: MemberIdentity;
  /** After damage to the log, `lastIndex` is the last entry that remains, and later ones may be lost. */
  readonly part: 'log' | 'files';
}

/** Visits the entries in write order, so an index can repeat, and stops at the first error. */
export type LogScan = (visit: (entry: Entry) => void) => {
  readonly commit: Index;
  /** The highest term that the member has seen. */
  readonly term: Term;
  readonly damage: string | null;
};

/** `state` is the reason if the state cannot be read. */
export function readContents(state: StateSummary | string, scan: LogScan): Contents {
  const known = typeof state === 'string' ? null : state;
  let { index: lastIndex, term: lastTerm } = known ?? { index: 0, term: 0 };
  const applied = lastIndex;
  let hasGap = false;
  const changes: Entry[] = [];
  const log = scan((entry) => {
    hasGap ||= entry.index > lastIndex + 1;
    while ((changes.at(-1)?.index ?? 0) >= entry.index) changes.pop();
    if (entry.index <= applied) return void ([lastIndex, lastTerm] = [applied, known?.term ?? 0]);
    if (changesSummary(entry)) changes.push({ ...entry, data: Uint8Array.from(entry.data) });
    [lastIndex, lastTerm] = [entry.index, entry.term];
  });
  const logged = changes.flatMap((entry) => epochOf(entry) ?? []);
  const epochs = hasGap ? logged : [...(known?.epochs ?? []), ...logged];
  for (const entry of hasGap ? [] : changes) known?.follow(entry);
  const index = Math.max(applied, log.commit);
  // Entries that cannot be read continue the last epoch only if it belongs to the latest leader. A
  // leader can start its epoch in the middle of its term.
  const isRead = index <= lastIndex;
  const id = isRead || epochs.at(-1)?.term === log.term ? epochIdAt(epochs, index) : null;
  const term = !isRead && log.term === lastTerm ? lastTerm : 0;
  const committed = { index, term, id: hasGap && id === 0 ? null : id };
  const gap = hasGap ? 'the WAL does not continue the state' : null;
  const damage = typeof state === 'string' ? state : (log.damage ?? gap);
  const members = known?.members ?? [];
  return {
    lastIndex,
    lastTerm,
    epochs,
    clusterFeature: known?.feature,
    archiveId: known?.archiveId,
    upgrade: known?.upgrade,
    auth: known === null ? undefined : () => known.auth,
    members,
    committed,
    damage,
  };
}
