/** Tracks a learner's progress toward promotion. */
import type { MemberStatusFacts } from './facts.js';

/** A learner makes up a lag of this many entries while its promotion commits. */
const PROMOTION_LAG_MAX = 1_000;

export type LearnerProgress =
  | {
      /** `ready` means that promotion can be attempted. The leader makes the final decision. */
      readonly type: 'waiting' | 'ready';
      readonly text: string;
      /** The percentage of the log that the learner has applied, or null if unknown. */
      readonly percent: number | null;
    }
  | { readonly type: 'voter' }
  | { readonly type: 'removed' };

export function learnerProgress(
  id: bigint,
  members: readonly MemberStatusFacts[],
): LearnerProgress {
  const own = members.find(({ member }) => member.ID === id);
  if (own === undefined) return { type: 'removed' };
  const { member, status } = own;
  if (!member.isLearner) return { type: 'voter' };
  if (member.name === '') {
    return { type: 'waiting', text: 'waiting for the member to start', percent: null };
  }
  // The learner has published its name through the log but is unreachable from here, so leave the
  // decision to the leader.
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
