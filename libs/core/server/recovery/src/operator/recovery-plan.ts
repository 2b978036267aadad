/**
 * Turns the surviving copies into the choices that an operator has (ADR 24).
 *
 * Invariant: a choice that discards data is recommended only if it keeps every committed entry of
 * every source, and all sources could be compared.
 */
import { hexId, listOf } from '@conclave/base';
import { areForked, newestCopy, newestFirst, retainedIndex } from '../model/timelines.js';
import { lossesOf, lostVoters, uncheckedMembers, unseenLosses, damagedRows } from './losses.js';
import {
  type RecoveryStep,
  forceSteps,
  keepSteps,
  restartSteps,
  restoreSteps,
} from './recovery-steps.js';
import {
  type Situation,
  forkedMembers,
  hasQuorumWithout,
  isMemberCopy,
  nameOf,
  situationOf,
  strayDirectories,
} from './situation.js';
import { type Copy, type MemberCopy, type Survey, damagedPart } from './survey.js';

export interface RecoveryChoice {
  readonly title: string;
  readonly isRecommended: boolean;
  /** Empty if the choice loses nothing. */
  readonly loses: readonly string[];
  /** A risk that the copies can neither confirm nor rule out. */
  readonly warning?: string;
  readonly steps: readonly RecoveryStep[];
}

export interface RecoveryPlan {
  readonly copies: readonly {
    readonly label: string;
    readonly type: Copy['type'];
    readonly lastIndex: number;
    readonly lastTerm: number;
    readonly isNewest: boolean;
    readonly detail: string;
  }[];
  readonly notes: readonly string[];
  readonly choices: readonly RecoveryChoice[];
}

/** `isServing`: a test request has succeeded. Returns null if there is nothing to report. */
export function planRecovery(
  survey: Survey,
  isServing: boolean,
  isDown: boolean,
): RecoveryPlan | null {
  const situation = situationOf(survey);
  const { copies, serving } = situation;
  const forked = forkedMembers(situation);
  const hasQuorum = isServing || serving !== undefined;
  const notes = [...survey.notes];
  if (isDown && serving !== undefined) {
    notes.push(
      `${serving.label} has a leader, so the cluster has a quorum; if the members have just started, repeat this command, and otherwise set --endpoints to its client URL`,
    );
  }
  if (!hasQuorum && survey.uncompared.length > 0) {
    notes.push(
      `cannot compare ${listOf(survey.uncompared)} over the network; add --peer-urls URLS (with TLS, also --peer-cert and --peer-key), or use --data-dir on its host`,
    );
  }
  for (const { label, lastIndex } of survey.copies) {
    if (lastIndex === 0) notes.push(`${label} has an empty log, so it is not a copy of the data`);
  }
  for (const { label } of copies.filter((copy) => copy.type === 'directory' && copy.isPrepared)) {
    notes.push(`a recovery is prepared in ${label}, and takes effect when its member starts`);
  }
  for (const { label } of strayDirectories(situation)) {
    notes.push(
      `${label} has writes that the cluster lacks, and may be their only copy; keep it if you replace a member`,
    );
  }
  notes.push(...uncommittedNotes(situation));
  let choices: RecoveryChoice[] = [];
  if (serving !== undefined && forked.length > 0) choices = forkChoices(situation, serving, forked);
  // Every choice would undo the restore.
  else if (survey.restoring?.length) notes.push(finishRestore(survey.restoring));
  else if (!hasQuorum) choices = outageChoices(situation, survey, notes);
  const hasStoredCopy = copies.some(({ type }) => type !== 'running');
  if (choices.length + notes.length === 0 && !hasStoredCopy) return null;
  if (newestCopy(copies) === undefined && copies.length > 0) {
    notes.push(
      'the copies are on different timelines, so none has all writes; a higher term or index does not mean newer data',
    );
  }
  return { copies: describeCopies(survey), notes, choices };
}

export function finishRestore(restoring: readonly string[]): string {
  return (
    `a restore is unfinished on ${listOf(restoring)}. Run the same \`recover restore\` on each member that has not had it, and start all members. ` +
    'To abandon it, run `recover cancel` on the waiting members, and follow its output'
  );
}

export function describeCopies(survey: Survey): RecoveryPlan['copies'] {
  const situation = situationOf(survey);
  const newest = newestCopy(situation.copies);
  return situation.copies.map((copy) => {
    const { label, type, lastIndex, lastTerm } = copy;
    const isNewest = newest !== undefined && newestFirst(copy, newest) === 0;
    return { label, type, lastIndex, lastTerm, isNewest, detail: detailOf(copy, situation) };
  });
}

/** The commit index on disk is a lower bound, so the last write before a crash can look uncommitted. */
function uncommittedNotes({ copies, serving }: Situation): string[] {
  if (serving === undefined) return [];
  return copies.flatMap((copy) => {
    const retained = retainedIndex(serving, copy);
    const isReplaced = retained < Math.min(copy.lastIndex, serving.commitIndex);
    if (copy.type === 'archive' || !isReplaced || areForked(serving, copy)) return [];
    return (
      `${copy.label} has log entries that the cluster will overwrite (index ${retained + 1} to ${copy.lastIndex}). ` +
      'This is normal after a crash. If the other members were reverted or forced, these entries may be acknowledged writes, so copy the data first'
    );
  });
}

function detailOf(copy: Copy, { members }: Situation): string {
  if (copy.type === 'archive') {
    return `timeline ${copy.timeline}, revision ${copy.revision}, ${copy.time}`;
  }
  if (copy.type === 'running') return `running ${copy.hasLeader ? 'with' : 'without'} a leader`;
  const member = members.find(({ id }) => id === copy.memberId);
  return `data directory of ${member === undefined ? `former member ${hexId(copy.memberId)}` : nameOf(member)}`;
}

function restoreNotes({ copies }: Situation, { uncompared, unreadable }: Survey): string[] {
  // An uncompared member is running, so it has opened its state.
  if (uncompared.length > 0 || copies.some((one) => damagedPart(one) !== 'state')) return [];
  const restore = 'run `conclavectl recover restore` with a backup on every member';
  if (unreadable.length > 0) {
    return [
      `${listOf(unreadable)} could not be checked, and may be intact; only if the data of every member is lost or damaged, ${restore}`,
    ];
  }
  if (copies.length === 0) return [];
  return [`no intact state was found; if no other member has one, ${restore}`];
}

function outageChoices(situation: Situation, survey: Survey, notes: string[]): RecoveryChoice[] {
  const { copies, voters, stopped, unusable, unknown } = situation;
  const leaderless = copies.filter(isMemberCopy).filter(({ hasLeader }) => !hasLeader);
  // The members that seem lost may only be unreachable.
  if (leaderless.some(({ tlsObstacle }) => tlsObstacle !== undefined)) return [];
  const isComparable = unknown.length === 0 && copies.every((one) => damagedPart(one) !== 'log');
  const complete = isComparable ? newestCopy(copies) : undefined;
  const newest = complete && damagedPart(complete) !== 'state' ? complete : undefined;
  notes.push(...restoreNotes(situation, survey));
  // Equal copies are one choice.
  const distinct = copies.filter((copy, i) =>
    copies.slice(0, i).every((newer) => newestFirst(copy, newer) !== 0 || areForked(copy, newer)),
  );
  if (copies.length === 0 || forkedMembers(situation).length > 0) {
    return distinct.map((copy) => continueFrom(copy, situation, false));
  }
  if (voters.length > 0 && hasQuorumWithout(situation, stopped)) {
    notes.push(
      leaderless.some(({ lostAddress }) => lostAddress !== undefined)
        ? 'a majority is running, and should elect a leader once the members have their registered peer addresses'
        : 'a majority is running, so it should elect a leader; check the network between the peer URLs. If the logs show ' +
            'that members reject each other, stop all of them, and run doctor again with each --data-dir',
    );
    return [];
  }
  if (unusable.length > 0) {
    notes.push(
      `${listOf(unusable.map(nameOf))} cannot vote on data that was reverted or damaged, even after a restart`,
    );
  }
  if (unusable.length > 0 && !hasQuorumWithout(situation, unusable)) {
    return distinct.map((copy) => ({
      ...continueFrom(copy, situation, false),
      isRecommended: copy === newest,
    }));
  }
  const canRestart = voters.length > 0 && hasQuorumWithout(situation, lostVoters(situation));
  const restart: RecoveryChoice = {
    title: restartTitle(situation, canRestart),
    isRecommended: true,
    loses: [],
    ...unseenFork(situation),
    steps: restartSteps(situation),
  };
  return [
    restart,
    ...distinct.map((copy) => continueFrom(copy, situation, copy === newest && !canRestart)),
  ];
}

/** A member that seems stopped may run on its data from before a recovery. */
function unseenFork({ copies }: Situation): Pick<RecoveryChoice, 'warning'> {
  const reporting = copies.filter(isMemberCopy).find(({ forkedPeers }) => forkedPeers?.length);
  if (reporting === undefined) return {};
  return {
    warning: `${reporting.label} reports a fork, so these members may be running on other data, and a restart on that data does not help. To compare it, add --peer-urls URLS (with TLS, also --peer-cert and --peer-key)`,
  };
}

function restartTitle({ stopped, unusable, empty }: Situation, canRestart: boolean): string {
  const restarted = stopped.filter((one) => !unusable.includes(one));
  const names = restarted.length === 0 ? 'the members' : listOf(restarted.map(nameOf));
  if (empty.length === 0)
    return `Restart ${names}${canRestart ? '' : ', if their data still exists'}`;
  return `Restart ${names}, after mounting the missing data of ${listOf(empty.map(nameOf))}, if it still exists`;
}

function forkChoices(
  situation: Situation,
  serving: MemberCopy,
  others: readonly MemberCopy[],
): RecoveryChoice[] {
  const keep: RecoveryChoice = {
    title: `Keep the timeline of ${serving.label}, which has a quorum`,
    isRecommended: false,
    loses: lossesOf(serving, situation),
    steps: keepSteps(serving, others, situation),
  };
  const sides = others.filter((copy, i) =>
    others.slice(0, i).every((newer) => areForked(newer, copy)),
  );
  return [keep, ...sides.map((copy) => continueFrom(copy, situation, false))];
}

function continueFrom(copy: Copy, situation: Situation, isBest: boolean): RecoveryChoice {
  const loses = [...lossesOf(copy, situation), ...damagedRows(copy), ...unseenLosses(situation)];
  const action = `${copy.type === 'archive' ? 'restore' : 'continue from'} ${copy.label}`;
  const warning =
    isMemberCopy(copy) && uncheckedMembers(copy, situation.copies.filter(isMemberCopy), situation);
  return {
    title: isBest
      ? `Otherwise, ${action} (the newest copy)`
      : action.charAt(0).toUpperCase() + action.slice(1),
    isRecommended: isBest,
    loses,
    ...(warning && { warning }),
    steps: copy.type === 'archive' ? restoreSteps(copy, situation) : forceSteps(copy, situation),
  };
}
