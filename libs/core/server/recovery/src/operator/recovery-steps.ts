/**
 * The steps of each recovery, as data. `conclavectl doctor` prints them, and the simulator runs them.
 *
 * Invariants:
 * - Only `conclavectl recover` changes a data directory, and its steps accept only risks that the choice states.
 * - A member gives up its data only after another member has a quorum.
 */
import type { Index } from '@conclave/base';
import type { Risk } from '../formats/recovery-request.js';
import type { ListedMember } from '../formats/recovery-status.js';
import { sharesUrl } from '../member/join-rule.js';
import { areForked, copiesAhead, lostEntries, retainedIndex } from '../model/timelines.js';
import { type Situation, isMemberCopy, membersOf } from './situation.js';
import { type ArchiveCopy, type Copy, type MemberCopy, damagedPart } from './survey.js';

/** A member, and the place of its data. Unknown values are empty. */
export interface StepTarget extends ListedMember {
  readonly dataDir: string;
}

/** The names of the types are part of `doctor -w json`. */
export type RecoveryStep =
  /** Runs `recover cancel` for `prepared`, and starts `members` on their data. */
  | {
      readonly type: 'start';
      readonly members: readonly StepTarget[];
      readonly prepared?: readonly StepTarget[];
    }
  /** `members` are those that are known. */
  | { readonly type: 'stop-all' | 'stop'; readonly members: readonly StepTarget[] }
  | { readonly type: 'save-snapshot'; readonly member: StepTarget }
  | { readonly type: 'save-log'; readonly member: StepTarget; readonly fromIndex: Index }
  /** Runs `recover continue`. */
  | (Acceptance & {
      readonly type: 'force';
      readonly member: StepTarget;
    })
  | { readonly type: 'start-forced'; readonly member: StepTarget }
  /** Runs `recover rejoin`. */
  | (Acceptance & { readonly type: 'move-aside'; readonly members: readonly StepTarget[] })
  /** Starts a member that is prepared to rejoin. Without automatic joining, also adds it through `via`. */
  | {
      readonly type: 'join';
      readonly member: StepTarget;
      readonly via: StepTarget;
      /** Whether the cluster still lists `member.id`, which must be removed first. */
      readonly replaces: boolean;
      /** Undefined if no copy shows it. */
      readonly autoJoins: boolean | undefined;
    }
  /** Runs `recover restore`. `members` is empty if no copy lists them. */
  | (Acceptance & {
      readonly type: 'restore';
      readonly archive: ArchiveCopy;
      readonly members: readonly StepTarget[];
    })
  | { readonly type: 'start-restored'; readonly members: readonly StepTarget[] };

interface Acceptance {
  readonly accepted: readonly Risk[];
  /** Whether `live-quorum` must be accepted too, in a deployment whose members cannot stay stopped. */
  readonly replacesQuorum?: boolean;
}

/** The data of a missing or damaged voter may turn out to be newer when the command runs on its host. */
function acceptanceOf(choice: Copy, situation: Situation, concernsAll: boolean): Acceptance {
  const { copies, missing, unusable, serving } = situation;
  const lacksEntries = copies.some((other) => lostEntries(choice, other) !== 'none');
  const mayLose = concernsAll && (lacksEntries || missing.length + unusable.length > 0);
  const loses = mayLose || damagedPart(choice) === 'log' || copiesAhead(choice, copies).length > 0;
  return { accepted: loses ? ['lost-writes'] : [], replacesQuorum: serving !== undefined };
}

function hasAutoJoin({ copies }: Situation): boolean | undefined {
  return copies.filter(isMemberCopy).find(({ autoJoins }) => autoJoins !== undefined)?.autoJoins;
}

/** A replacement has another ID than its predecessor, but may use its host and data directory. */
function isSameHost(a: ListedMember, b: ListedMember): boolean {
  return a.id === b.id || sharesUrl(a.peerURLs, b.peerURLs) || (a.name !== '' && a.name === b.name);
}

function ownerOf(copy: MemberCopy, { copies, members }: Situation): StepTarget {
  const { memberId: id, dataDir } = copy;
  const listed = [...membersOf(copy, copies), ...members].find((one) => one.id === id);
  const unlisted = { id, name: '', isLearner: false, peerURLs: [], clientURLs: [] };
  const member = listed ?? unlisted;
  return { ...member, name: member.name || copy.name, dataDir };
}

/** Of several stopped directories of one member, any may be the one that it runs on. */
function targetOf(member: ListedMember, situation: Situation): StepTarget {
  const own = situation.copies
    .filter(isMemberCopy)
    .filter((copy) => copy.dataDir !== '' && isSameHost(ownerOf(copy, situation), member));
  const copy =
    own.find(({ type }) => type === 'running') ?? (own.length === 1 ? own[0] : undefined);
  return { ...member, dataDir: copy?.dataDir ?? '' };
}

export function restartSteps(situation: Situation): RecoveryStep[] {
  const members = situation.stopped.filter((one) => !situation.unusable.includes(one));
  const prepared = situation.copies
    .filter(isMemberCopy)
    .filter(({ isPrepared }) => isPrepared)
    .map((copy) => ownerOf(copy, situation))
    .filter((owner) => members.some((one) => isSameHost(one, owner)));
  return [{ type: 'start', members: members.map((one) => targetOf(one, situation)), prepared }];
}

export function restoreSteps(archive: ArchiveCopy, situation: Situation): RecoveryStep[] {
  const members = situation.voters.map((one) => targetOf(one, situation));
  return [
    { type: 'stop-all', members: situation.members.map((one) => targetOf(one, situation)) },
    { type: 'restore', archive, members, ...acceptanceOf(archive, situation, true) },
    { type: 'start-restored', members },
  ];
}

export function forceSteps(copy: MemberCopy, situation: Situation): RecoveryStep[] {
  const { copies, members, serving } = situation;
  const member = ownerOf(copy, situation);
  const others = [member, ...members, ...membersOf(copy, copies)]
    .filter((one, i, all) => i > 0 && !all.slice(0, i).some((other) => isSameHost(one, other)))
    // A learner that has never started has no data. If its URL is withheld, it may be on any host.
    .filter(({ isLearner, name, peerURLs }) => !isLearner || name !== '' || peerURLs.length > 0)
    // A permanent learner would occupy the place that a joining voter needs.
    .toSorted((a, b) => Number(a.isLearner) - Number(b.isLearner))
    .map((one) => targetOf(one, situation));
  const joining = { via: member, replaces: false, autoJoins: hasAutoJoin(situation) };
  const joins = others.map((one): RecoveryStep => ({ type: 'join', member: one, ...joining }));
  const steps: RecoveryStep[] = [
    { type: 'stop-all', members: [member, ...others] },
    { type: 'force', member, ...acceptanceOf(copy, situation, false) },
    { type: 'start-forced', member },
  ];
  if (serving !== undefined)
    steps.unshift({ type: 'save-snapshot', member: ownerOf(serving, situation) });
  const { accepted } = acceptanceOf(copy, situation, true);
  if (others.length > 0) steps.push({ type: 'move-aside', members: others, accepted });
  return [...steps, ...joins];
}

/** Discards the timeline of the `forked` copies, and lets their members join `serving` again. */
export function keepSteps(
  serving: MemberCopy,
  forked: readonly MemberCopy[],
  situation: Situation,
): RecoveryStep[] {
  const via = ownerOf(serving, situation);
  const intact = situation.copies
    .filter(isMemberCopy)
    .filter((copy) => copy.type === 'running' && !areForked(serving, copy))
    .map((copy) => ownerOf(copy, situation));
  const members = forked.map((copy) => ownerOf(copy, situation));
  const steps: RecoveryStep[] = [{ type: 'stop', members }];
  for (const copy of forked) {
    const fromIndex = retainedIndex(serving, copy) + 1;
    steps.push({ type: 'save-log', member: ownerOf(copy, situation), fromIndex });
  }
  steps.push({ type: 'move-aside', members, accepted: ['lost-writes'] });
  const autoJoins = hasAutoJoin(situation);
  for (const [i, own] of members.entries()) {
    // A clone has the identity of another process, which must stay in the cluster.
    if ([...intact, ...members.slice(0, i)].some((other) => isSameHost(own, other))) continue;
    // The serving side no longer lists the member if it was started with `--force-new-cluster`.
    const listed = situation.members.find((one) => isSameHost(own, one));
    const member = { ...own, ...listed };
    steps.push({ type: 'join', member, via, replaces: listed !== undefined, autoJoins });
  }
  return steps;
}
