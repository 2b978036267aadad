/**
 * `member replace`: replaces a permanently failed member.
 *
 * The steps are: remove the failed member, add a learner, wait until it has caught up, and promote
 * it. Removing a voter that is down never makes quorum harder to reach: with 2 of 3 members alive,
 * 2 are needed before and after. A learner does not count toward quorum, and promoting one that has
 * caught up adds a working vote. In the opposite order, promote and then remove, there is a moment
 * when 3 of 4 members are needed and only 3 are alive, so the new member must not fail.
 * `--strict-reconfig-check` rejects that order too.
 *
 * The preconditions are checked before the first step, by @conclave/diagnostics. The member list
 * shows which steps are complete, so the same command resumes after an interruption.
 */
import { hexId } from '@conclave/base';
import { newcomerOf, replaceFault } from '@conclave/diagnostics';
import { ClientError } from '@conclave/sdk';
import { ClusterService, EtcdError, type Member } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';
import { doneText } from '../print/simple.js';
import { addLearner, promoteWhenReady } from './learner.js';
import { surveyed } from './member-status.js';
import { type Printer, startingText } from './member-text.js';

export interface ReplaceAsked {
  readonly id: bigint;
  /** Empty keeps the name of the replaced member. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  /** Proceeds even if the old member still responds or is no longer in the member list. */
  readonly force: boolean;
  readonly waitMs: number;
}

/** Errors that are expected for a short time if the failed member was the leader. */
const PASSING = [EtcdError.LEADER_CHANGED, EtcdError.NO_LEADER, EtcdError.TIMEOUT];
const TRIES_MAX = 10;
const PAUSE_MS = 1000;

interface Run {
  /**
   * True once this run has requested the removal, so that a missing member is expected on a retry.
   */
  removalAsked: boolean;
}

/** Retries while there is no leader. Each attempt skips the steps that are complete. */
export async function replaceMember(
  verb: ReplaceAsked,
  endpoints: Endpoints,
  printer: Printer,
): Promise<void> {
  const run: Run = { removalAsked: false };
  for (let tries = 1; ; tries++) {
    try {
      return await replaceOnce(verb, endpoints, printer, run);
    } catch (error) {
      const isPassing = error instanceof ClientError && PASSING.includes(error.message);
      if (!isPassing || tries === TRIES_MAX) throw error;
      printer.say(`${error.message}; retrying`);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}

async function replaceOnce(
  verb: ReplaceAsked,
  endpoints: Endpoints,
  printer: Printer,
  run: Run,
): Promise<void> {
  const { id } = verb;
  const members = await listed(endpoints);
  const dead = members.find((m) => m.ID === id);
  let newcomer = newcomerOf(verb, members);
  if (dead === undefined && newcomer?.isLearner === false) {
    return printer.print(
      `Member ${hexId(id)} was already replaced by voting member ${hexId(newcomer.ID)}; nothing to do`,
    );
  }
  const seen = await surveyed(endpoints, members);
  // The given endpoints may belong to the failed member, so add those of the live members.
  const alive = seen.filter((s) => s.status !== null && s.member.ID !== id);
  endpoints.use([...endpoints.urls, ...alive.flatMap((s) => s.member.clientURLs)]);
  const force = verb.force || run.removalAsked;
  const refusal = replaceFault({ ...verb, force }, seen);
  if (refusal !== null) throw new Error(refusal);
  if (dead !== undefined) {
    run.removalAsked = true;
    const answer = await endpoints.ask(ClusterService.memberRemove, { ID: id });
    printer.print(doneText(id, 'removed from', answer.header));
  } else printer.say(`${hexId(id)} is not in the member list; skipping its removal`);
  const { say } = printer;
  if (newcomer === undefined) {
    const { member, header } = await addLearner(endpoints, verb.peerURLs, say);
    if (member === null) throw new Error('the MemberAdd response contains no member');
    printer.print(doneText(member.ID, 'added as learner to', header));
    newcomer = member;
  }
  const name = verb.name || newcomer.name || dead?.name || 'NAME';
  if (newcomer.name === '') {
    printer.print(startingText(name, newcomer, await listed(endpoints)));
  }
  const promoted = await promoteWhenReady(endpoints, { id: newcomer.ID, waitMs: verb.waitMs, say });
  printer.print(doneText(newcomer.ID, 'promoted in', promoted));
}

async function listed(endpoints: Endpoints): Promise<readonly Member[]> {
  const request = { linearizable: true };
  return (await endpoints.ask(ClusterService.memberList, request)).members;
}
