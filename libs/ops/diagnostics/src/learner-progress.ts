/** How far a learner is on its way to become a voter. Pure. */
import type { Seen } from './facts.js';

/** Entries behind the leader that are no reason to wait: it is made up while the promotion commits. */
const PROMOTION_LAG_MAX = 1_000;

export type LearnerProgress =
  | {
      /** `ready`: it may be promoted; whether it has caught up is the leader's to say. */
      readonly type: 'waiting' | 'ready';
      readonly text: string;
      /** Of the log that it has, up to 100; null: nobody here can tell. */
      readonly percent: number | null;
    }
  | { readonly type: 'voter' }
  | { readonly type: 'removed' };

export function newcomerState(id: bigint, members: readonly Seen[]): LearnerProgress {
  const own = members.find(({ member }) => member.ID === id);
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
  const lastIndex = Math.max(0, ...members.map((one) => one.status?.raftIndex ?? 0));
  const { raftAppliedIndex: at } = status;
  const percent = lastIndex === 0 ? 0 : Math.floor((100 * at) / lastIndex);
  const text = `replicated ${percent}% of the log (${at} of ${lastIndex} entries)`;
  return { type: lastIndex - at <= PROMOTION_LAG_MAX ? 'ready' : 'waiting', text, percent };
}
