/** Tracks what each member has made durable, and checks it against I1, I2, I3 and I8. */
import type { SlotHardState } from '@conclave/raft';
import type { Entry } from '@conclave/wire';
import { failSafety } from '../../failure.js';
import type { EmittedAppend, MemberModel } from './member-model.js';
import { type ShadowLog, extendChain } from './shadow-log.js';

/** Determines how many of the writes in flight survived. They must form a prefix. */
export function matchRecovered(
  model: MemberModel,
  slot: number,
  hardState: SlotHardState,
  last: number,
  before: number,
  entries: readonly Entry[],
  recoveredLog: ShadowLog,
): void {
  for (;;) {
    if (
      model.durable.last === last &&
      model.durableTerm === hardState.term &&
      model.durableVote === hardState.vote
    ) {
      recoveredLog.copy(model.durable, Math.min(before, model.durable.last));
      for (const entry of entries) {
        recoveredLog.push(
          extendChain(recoveredLog.chain(recoveredLog.last) as number, entry),
          entry.term,
        );
      }
      if (recoveredLog.last === last && recoveredLog.chain(last) === model.durable.chain(last))
        return;
    }
    const next = model.inFlight.shift();
    if (next === undefined) {
      failSafety(
        'I8',
        `member ${slot} recovered term ${hardState.term}, vote ${hardState.vote} and a log ` +
          `to ${last}; the durable term, vote and last index were ${model.durableTerm}, ${model.durableVote} and ${model.durable.last}`,
      );
    }
    persist(model, slot, next);
  }
}

export function persist(
  model: MemberModel,
  slot: number,
  { hardState, first, chains, terms }: EmittedAppend,
): void {
  const { durable, durableTerm } = model;
  let held = durable.last;
  if (hardState !== null) recordHardState(model, slot, hardState);
  if (first > durable.last + 1) failSafety('I3', `member ${slot}: the durable log has a gap`);
  if (first > 0) durable.truncate(first - 1);
  for (let i = 0; i < chains.length; i++) {
    durable.push(chains[i] as number, terms[i] as number);
    // A term may end in the same iteration in which its entries arrived.
    if ((terms[i] as number) <= durableTerm && durable.last > held) held = durable.last;
  }
  if (model.durableTerm > durableTerm) model.heldIn.set(durableTerm, held);
}

export function recordHardState(
  model: MemberModel,
  slot: number,
  { term, vote }: SlotHardState,
): void {
  if (term < model.durableTerm)
    failSafety('I2', `member ${slot}: the durable term decreased to ${term}`);
  if (term === model.durableTerm && model.durableVote !== 0 && vote !== model.durableVote) {
    failSafety(
      'I1',
      `member ${slot} votes for ${model.durableVote} and for ${vote} in term ${term}`,
    );
  }
  model.durableTerm = term;
  model.durableVote = vote;
  if (vote !== 0) recordVote(model, slot, term, vote);
}

/** I1: a member votes at most once per term, even across restarts. */
export function recordVote(model: MemberModel, slot: number, term: number, vote: number): void {
  const before = model.votes.get(term);
  if (before !== undefined && before !== vote) {
    failSafety('I1', `member ${slot} votes for ${before} and for ${vote} in term ${term}`);
  }
  model.votes.set(term, vote);
}
