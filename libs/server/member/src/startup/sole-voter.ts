/** What `--force-new-cluster` writes to the log. */
import { type Probe, hexId } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import { soleVoterEntry } from '@conclave/replica';
import type { MemberIdentity } from './initial-log.js';

/**
 * Appends an entry that makes this member the only voter, and commits the whole log with it,
 * because no other member can confirm which entries were acknowledged. The entry has a new term, so
 * that it cannot be confused with another member's entry.
 */
export function becomeSoleVoter(
  { log, clusterId, memberId }: MemberIdentity & { readonly log: DurableLog },
  probe: Probe,
  done: (failure: Error | null) => void,
): void {
  const term = log.hardState.term + 1;
  const index = log.lastIndex + 1;
  probe.log('warn', 'forcing restart member', {
    'cluster-id': hexId(clusterId),
    'local-member-id': hexId(memberId),
    'commit-index': log.hardState.commit,
    'last-index': index,
    advice: 'all other members were removed; remove --force-new-cluster from the configuration',
  });
  const entries = [soleVoterEntry(memberId, term, index)];
  log.append({ hardState: { term, vote: 0n, commit: index }, entries }, (failure) => {
    done(failure && new Error(`cannot write the WAL: ${failure.message}`));
  });
}
