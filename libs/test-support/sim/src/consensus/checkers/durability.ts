/** Tracks what each member has made durable, and checks it against I1, I2, I3 and I8. */
import type { SlotHardState } from '@conclave/raft';
import type { Entry } from '@conclave/wire';
import { unsafe } from '../../failure.js';
import type { Emitted, Picture } from './member-model.js';
import { type ShadowLog, chainOf } from './shadow-log.js';

/** Determines how many of the writes in flight survived. They must form a prefix. */
export function matchRecovered(
  p: Picture,
  slot: number,
  hardState: SlotHardState,
  last: number,
  before: number,
  entries: readonly Entry[],
  found: ShadowLog,
): void {
  for (;;) {
    if (
      p.durable.last === last &&
      p.durableTerm === hardState.term &&
      p.durableVote === hardState.vote
    ) {
      found.copy(p.durable, Math.min(before, p.durable.last));
      for (const entry of entries) {
        found.push(chainOf(found.chain(found.last) as number, entry), entry.term);
      }
      if (found.last === last && found.chain(last) === p.durable.chain(last)) return;
    }
    const next = p.inFlight.shift();
    if (next === undefined) {
      unsafe(
        'I8',
        `member ${slot} came back with term ${hardState.term}, vote ${hardState.vote} and a log ` +
          `to ${last}; durable were ${p.durableTerm}, ${p.durableVote} and ${p.durable.last}`,
      );
    }
    persist(p, slot, next);
  }
}

export function persist(
  p: Picture,
  slot: number,
  { hardState, first, chains, terms }: Emitted,
): void {
  const { durable, durableTerm } = p;
  let held = durable.last;
  if (hardState !== null) recordHardState(p, slot, hardState);
  if (first > durable.last + 1) unsafe('I3', `member ${slot}: a gap on its disk`);
  if (first > 0) durable.truncate(first - 1);
  for (let i = 0; i < chains.length; i++) {
    durable.push(chains[i] as number, terms[i] as number);
    // A term may end in the same iteration in which its entries arrived.
    if ((terms[i] as number) <= durableTerm && durable.last > held) held = durable.last;
  }
  if (p.durableTerm > durableTerm) p.heldIn.set(durableTerm, held);
}

export function recordHardState(p: Picture, slot: number, { term, vote }: SlotHardState): void {
  if (term < p.durableTerm) unsafe('I2', `member ${slot}: the durable term falls to ${term}`);
  if (term === p.durableTerm && p.durableVote !== 0 && vote !== p.durableVote) {
    unsafe('I1', `member ${slot} votes for ${p.durableVote} and for ${vote} in term ${term}`);
  }
  p.durableTerm = term;
  p.durableVote = vote;
  if (vote !== 0) recordVote(p, slot, term, vote);
}

/** I1: a member votes at most once per term, even across restarts. */
export function recordVote(p: Picture, slot: number, term: number, vote: number): void {
  const before = p.votes.get(term);
  if (before !== undefined && before !== vote) {
    unsafe('I1', `member ${slot} votes for ${before} and for ${vote} in term ${term}`);
  }
  p.votes.set(term, vote);
}
