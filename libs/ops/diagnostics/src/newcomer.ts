/** How far a learner is on its way to become a voter. Pure. */
import type { Seen } from './facts.js';

/** Entries behind the leader that are no reason to wait: it is made up while the promotion commits. */
const BEHIND_MAX = 1_000;

export type NewcomerState =
  | {
      /** `ready`: it may be promoted; whether it has caught up is the leader's to say. */
      readonly type: 'waiting' | 'ready';
      readonly text: string;
      /** Of the log that it has, up to 100; null: nobody here can tell. */
      readonly percent: number | null;
    }
  | { readonly type: 'voter' }
  | { readonly type: 'removed' };

export function newcomerState(id: bigint, seen: readonly Seen[]): NewcomerState {
  const own = seen.find(({ member }) => member.ID === id);
  if (own === undefined) return { type: 'removed' };
  const { member, status } = own;
  if (!member.isLearner) return { type: 'voter' };
  if (member.name === '') {
    return { type: 'waiting', text: 'waiting for the member to start', percent: null };
  }
  // It published itself through the log; not reachable from here, the leader's own measure decides.
  if (status === null) {
    const text = 'started; waiting for the leader to confirm that it has caught up';
    return { type: 'ready', text, percent: null };
  }
  const head = Math.max(0, ...seen.map((one) => one.status?.raftIndex ?? 0));
  const { raftAppliedIndex: at } = status;
  const percent = head === 0 ? 0 : Math.floor((100 * at) / head);
  const text = `replicated ${percent}% of the log (${at} of ${head} entries)`;
  return { type: head - at <= BEHIND_MAX ? 'ready' : 'waiting', text, percent };
}
