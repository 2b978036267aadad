/**
 * The steps of each recovery, as data. `conclavectl doctor` prints them, and the simulator runs them.
 *
 * Invariants:
 * - No step deletes data, and no step moves or replaces the data that the recovery continues from.
 * - Data is moved aside only after another member has a quorum.
 * - Every start forbids a bootstrap, so a member whose data is missing cannot create an empty cluster.
 */
import type { Index } from '@conclave/base';
import { type ArchiveCopy, type MemberCopy, areForked, retainedIndex } from './copies.js';
import { type ListedMember, type Situation, isMemberCopy, membersOf } from './situation.js';

/** A member, and the place of its data. Unknown values are empty. */
export interface StepTarget extends ListedMember {
  readonly dataDir: string;
}

export type RecoveryStep =
  /** Starts members on their data, with `--initial-cluster-state existing`. */
  | { readonly type: 'start'; readonly members: readonly StepTarget[] }
  | { readonly type: 'stop-all' }
  | { readonly type: 'stop'; readonly members: readonly StepTarget[] }
  | { readonly type: 'save-snapshot'; readonly member: StepTarget }
  | { readonly type: 'save-log'; readonly member: StepTarget; readonly fromIndex: Index }
  | { readonly type: 'copy-data'; readonly member: StepTarget }
  /** Deletes the record of an earlier forced start, and starts with `--force-new-cluster`. */
  | { readonly type: 'force'; readonly member: StepTarget }
  /** Restarts the member without `--force-new-cluster`. */
  | { readonly type: 'remove-flag'; readonly member: StepTarget }
  | { readonly type: 'move-aside'; readonly members: readonly StepTarget[] }
  /** Adds a member through `via`, and starts it without data and with `--initial-cluster-state existing`. */
  | {
      readonly type: 'join';
      readonly member: StepTarget;
      readonly via: StepTarget;
      /** Whether the cluster still lists `member.id`, which must be removed first. */
      readonly replaces: boolean;
      readonly initialCluster: readonly ListedMember[];
    }
  /** Restores a new data directory for each member. `members` is empty if no copy lists them. */
  | {
      readonly type: 'restore';
      readonly archive: ArchiveCopy;
      readonly members: readonly StepTarget[];
    }
  /** Starts members on the restored directories, with `--initial-cluster-state existing`. */
  | { readonly type: 'start-restored'; readonly members: readonly StepTarget[] };

/** A replacement has another ID than its predecessor, but may use its host and data directory. */
function isSameHost(a: ListedMember, b: ListedMember): boolean {
  const sharesUrl = a.peerURLs.some((url) => b.peerURLs.includes(url));
  return a.id === b.id || sharesUrl || (a.name !== '' && a.name === b.name);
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
  return [{ type: 'start', members: members.map((one) => targetOf(one, situation)) }];
}

export function restoreSteps(archive: ArchiveCopy, situation: Situation): RecoveryStep[] {
  const members = situation.voters.map((one) => targetOf(one, situation));
  return [
    { type: 'stop-all' },
    { type: 'restore', archive, members },
    { type: 'start-restored', members },
  ];
}

export function forceSteps(copy: MemberCopy, situation: Situation): RecoveryStep[] {
  const { copies, members, serving } = situation;
  const member = ownerOf(copy, situation);
  const others = [member, ...members, ...membersOf(copy, copies)]
    .filter((one, i, all) => i > 0 && !all.slice(0, i).some((other) => isSameHost(one, other)))
    // A permanent learner would occupy the place that a joining voter needs.
    .toSorted((a, b) => Number(a.isLearner) - Number(b.isLearner))
    .map((one) => targetOf(one, situation));
  const joins = others.map((one, i): RecoveryStep => {
    const initialCluster = [member, ...others.slice(0, i + 1)];
    return { type: 'join', member: one, via: member, replaces: false, initialCluster };
  });
  const steps: RecoveryStep[] = [
    { type: 'stop-all' },
    { type: 'copy-data', member },
    { type: 'force', member },
    { type: 'remove-flag', member },
  ];
  if (serving !== undefined)
    steps.unshift({ type: 'save-snapshot', member: ownerOf(serving, situation) });
  if (others.length > 0) steps.push({ type: 'move-aside', members: others });
  return [...steps, ...joins];
}

/** Discards the history of the `forked` copies, and lets their members join `serving` again. */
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
  steps.push({ type: 'move-aside', members });
  let initialCluster = situation.members;
  for (const [i, own] of members.entries()) {
    // A clone has the identity of another process, which must stay in the cluster.
    if ([...intact, ...members.slice(0, i)].some((other) => isSameHost(own, other))) continue;
    // The serving side no longer lists the member if it was started with `--force-new-cluster`.
    const listed = situation.members.find((one) => isSameHost(own, one));
    if (listed === undefined) initialCluster = [...initialCluster, own];
    const member = { ...own, ...listed };
    steps.push({ type: 'join', member, via, replaces: listed !== undefined, initialCluster });
  }
  return steps;
}
