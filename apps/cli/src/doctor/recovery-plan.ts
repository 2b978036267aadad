/**
 * Turns the surviving copies into the choices that an operator has (ADR 24).
 *
 * Invariants: no step deletes data. A member's data is moved aside only after another member has a
 * quorum. No choice is recommended if every choice discards committed entries.
 */
import { escapeText, hexId, shellWord } from '@conclave/base';
import {
  type Finding,
  forkFinding,
  listOf,
  noQuorumFinding,
  plural,
  quorumSize,
} from '@conclave/diagnostics';
import { FORCE_RECORD } from '@conclave/member';
import {
  type ArchiveCopy,
  type Copy,
  type MemberCopy,
  type Survey,
  areForked,
  newestFirst,
  retainedIndex,
} from './copies.js';

export interface RecoveryStep {
  readonly text: string;
  readonly commands: readonly string[];
}

export interface RecoveryChoice {
  readonly title: string;
  readonly isRecommended: boolean;
  /** Empty if the choice loses nothing. */
  readonly loses: readonly string[];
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

type Member = MemberCopy['members'][number];

interface Situation {
  /** Newest first. */
  readonly copies: readonly Copy[];
  readonly members: readonly Member[];
  readonly voters: readonly Member[];
  /** The voters of which no copy was found. */
  readonly missing: readonly Member[];
  /** The voters that are not running. */
  readonly stopped: readonly Member[];
  /** The newest running member that has a leader. */
  readonly serving: MemberCopy | undefined;
}

const DOCS = 'docs/guides/operators/membership.md';
const step = (text: string, ...commands: string[]): RecoveryStep => ({ text, commands });
const nameOf = ({ id, name }: Member): string => escapeText(name) || hexId(id);
const flagNameOf = ({ id, name }: Member): string => name || `NAME-OF-${hexId(id)}`;
const isMemberCopy = (copy: Copy): copy is MemberCopy => copy.type !== 'archive';

function situationOf(survey: Survey): Situation {
  const copies = survey.copies.toSorted(newestFirst);
  const held = copies.filter(isMemberCopy);
  const serving = held.find(({ hasLeader }) => hasLeader);
  const listed = (serving ?? held.find((copy) => copy.members.length > 0))?.members ?? [];
  // A stopped member's state may predate the names.
  const named = held.flatMap((copy) => copy.members).filter(({ name }) => name !== '');
  const members = listed.map((one) => ({
    ...one,
    name: named.find(({ id }) => id === one.id)?.name ?? '',
  }));
  const voters = members.filter(({ isLearner }) => !isLearner);
  const without = (found: readonly MemberCopy[]): Member[] =>
    voters.filter(({ id }) => !found.some(({ memberId }) => memberId === id));
  const stopped = without(held.filter(({ type }) => type === 'running')).filter(
    (one) => !survey.uncompared.includes(nameOf(one)),
  );
  return { copies, members, voters, missing: without(held), stopped, serving };
}

/**
 * Returns the copies whose history has forked from that of the serving or newest running member. A
 * directory counts only if it belongs to a stopped voter of a cluster that serves.
 */
function forkedMembers({ copies, serving, stopped }: Situation): MemberCopy[] {
  const candidates = copies
    .filter(isMemberCopy)
    .filter(
      ({ type, memberId }) =>
        type === 'running' || (serving && stopped.some(({ id }) => id === memberId)),
    );
  const reference = serving ?? candidates[0];
  return candidates.filter((copy) => reference !== undefined && areForked(reference, copy));
}

function hasQuorumWithout({ voters }: Situation, absent: readonly Member[]): boolean {
  return voters.length - absent.length >= quorumSize(voters.length);
}

/** The findings that do not depend on a client port. */
export function surveyFindings(survey: Survey): Finding[] {
  const situation = situationOf(survey);
  const { copies, voters, stopped, serving } = situation;
  const forked = forkedMembers(situation).map(({ label }) => label);
  const isLost =
    serving === undefined &&
    voters.length > 0 &&
    copies.some(({ type }) => type === 'running') &&
    !hasQuorumWithout(situation, stopped);
  return [
    ...(isLost ? [noQuorumFinding(voters.length, stopped.map(nameOf))] : []),
    ...(forked.length > 0 ? [forkFinding(forked)] : []),
  ];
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
      `${serving.label} has a leader, so the cluster has a quorum; set --endpoints to its client URL`,
    );
  }
  if (!hasQuorum && survey.uncompared.length > 0) {
    notes.push(
      `cannot compare ${listOf(survey.uncompared)} over the network; use --data-dir on its host`,
    );
  }
  let choices: RecoveryChoice[] = [];
  if (serving !== undefined && forked.length > 0) choices = forkChoices(situation, serving, forked);
  else if (!hasQuorum) choices = outageChoices(situation, notes);
  const hasStoredCopy = copies.some(({ type }) => type !== 'running');
  if (choices.length + notes.length === 0 && !hasStoredCopy) return null;
  const newest = completeCopy(copies);
  const describe = (copy: Copy): RecoveryPlan['copies'][number] => {
    const { label, type, lastIndex, lastTerm } = copy;
    const isNewest = newest !== undefined && newestFirst(copy, newest) === 0;
    return { label, type, lastIndex, lastTerm, isNewest, detail: detailOf(copy, situation) };
  };
  if (newest === undefined && copies.length > 0) {
    notes.push(
      'the copies have different histories, so none has all writes; a higher term or index does not mean newer data',
    );
  }
  return { copies: copies.map(describe), notes, choices };
}

/** Returns the newest copy, unless another has committed entries that it lacks. */
function completeCopy(copies: readonly Copy[]): Copy | undefined {
  return copies.find((one) =>
    copies.every((other) => retainedIndex(one, other) >= other.commitIndex),
  );
}

function detailOf(copy: Copy, { members }: Situation): string {
  if (copy.type === 'archive') {
    return `timeline ${copy.timeline}, revision ${copy.revision}, ${new Date(copy.timeMs).toISOString()}`;
  }
  if (copy.type === 'running') return `running ${copy.hasLeader ? 'with' : 'without'} a leader`;
  const member = members.find(({ id }) => id === copy.memberId);
  return `data directory of ${member === undefined ? `former member ${hexId(copy.memberId)}` : nameOf(member)}`;
}

function outageChoices(situation: Situation, notes: string[]): RecoveryChoice[] {
  const { copies, voters, stopped, missing } = situation;
  const newest = completeCopy(copies);
  // Equal copies are one choice.
  const distinct = copies.filter((copy, i) =>
    copies.slice(0, i).every((newer) => newestFirst(copy, newer) !== 0 || areForked(copy, newer)),
  );
  if (copies.length === 0 || forkedMembers(situation).length > 0) {
    return distinct.map((copy) => continueFrom(copy, situation, false));
  }
  if (voters.length > 0 && hasQuorumWithout(situation, stopped)) {
    notes.push(
      'a majority is running, so no recovery is needed; check the logs, and the network between the peer URLs',
    );
    return [];
  }
  const canRestart = voters.length > 0 && hasQuorumWithout(situation, missing);
  const names = stopped.length === 0 ? 'the members' : listOf(stopped.map(nameOf));
  const restart: RecoveryChoice = {
    title: `Restart ${names}${canRestart ? '' : ', if their data still exists'}`,
    isRecommended: true,
    loses: [],
    steps: [
      step(
        'Start them with their usual flags and their current data directories, or repair the network.',
      ),
    ],
  };
  return [
    restart,
    ...distinct.map((copy) => continueFrom(copy, situation, copy === newest && !canRestart)),
  ];
}

function forkChoices(
  situation: Situation,
  serving: MemberCopy,
  others: readonly MemberCopy[],
): RecoveryChoice[] {
  const names = listOf(
    others.map(({ type, label }) => (type === 'running' ? label : `the member in ${label}`)),
  );
  const endpoints = endpointsFlag(serving, situation.members);
  const keep: RecoveryChoice = {
    title: `Keep the history of ${serving.label}, which has a quorum`,
    isRecommended: false,
    loses: lossesOf(serving, situation),
    steps: [
      step(
        `Stop ${names}. Save the log entries that the other side lacks, and move the data aside, including any --wal-dir.`,
        ...others.flatMap((copy) => [
          `conclavectl log dump --data-dir ${directoryOf(copy)} --from ${retainedIndex(serving, copy) + 1} > ${shellWord(`forked-${hexId(copy.memberId)}.log`)}`,
          moveAside(copy),
        ]),
      ),
      step(
        `Replace ${names}, and start with the printed flags while the command waits. With --auto-join, only start the member.`,
        ...others
          .flatMap((copy) => rejoinCommands(copy, situation))
          .map((line) => line + endpoints),
      ),
    ],
  };
  const save = step(
    'Stop the clients, and save the data of the side that has the quorum.',
    `conclavectl snapshot save majority.backup${endpoints}`,
  );
  const sides = others.filter((copy, i) =>
    others.slice(0, i).every((newer) => areForked(newer, copy)),
  );
  const switches = sides.map((copy) => continueFrom(copy, situation, false));
  return [keep, ...switches.map((choice) => ({ ...choice, steps: [save, ...choice.steps] }))];
}

function continueFrom(copy: Copy, situation: Situation, isBest: boolean): RecoveryChoice {
  const { voters, missing, serving } = situation;
  const loses = lossesOf(copy, situation);
  // Every acknowledged write is on a quorum.
  if (voters.length === 0) loses.push('any later writes that only the members received');
  else if (serving === undefined && missing.length >= quorumSize(voters.length)) {
    loses.push(`any writes that only ${listOf(missing.map(nameOf))} received`);
  }
  const action = copy.type === 'archive' ? 'restore the backup' : `continue from ${copy.label}`;
  return {
    title: isBest
      ? `Otherwise, ${action} (the newest copy)`
      : action.charAt(0).toUpperCase() + action.slice(1),
    isRecommended: isBest,
    loses,
    steps: [
      step('Stop all members, and make sure that none restarts by itself.'),
      ...(copy.type === 'archive' ? restoreSteps(copy, situation) : forceSteps(copy, situation)),
    ],
  };
}

function lossesOf(choice: Copy, { copies }: Situation): string[] {
  const holders = new Map<string, string[]>();
  for (const other of copies) {
    const retained = retainedIndex(choice, other);
    if (retained >= other.lastIndex) continue;
    const text =
      retained === 0
        ? 'the separate history'
        : `up to ${plural(other.lastIndex - retained, 'log entry', 'log entries')} (index ${retained + 1} to ${other.lastIndex})`;
    holders.set(text, [...(holders.get(text) ?? []), other.label]);
  }
  return [...holders].map(([text, labels]) => `${text} of ${listOf(labels)}`);
}

function forceSteps(copy: MemberCopy, { copies, members }: Situation): RecoveryStep[] {
  const directory = directoryOf(copy);
  const others = copies.filter(isMemberCopy).filter((other) => other !== copy);
  const rearm = copy.hasForceRecord ? [`rm ${directory}/member/${FORCE_RECORD}`] : [];
  const additions = members
    .filter(({ id }) => id !== copy.memberId)
    .map((one) => addCommand(one) + endpointsFlag(copy, members));
  return [
    step(
      'Copy its data, then start that member with its usual flags and --force-new-cluster.',
      `cp -a ${directory}/member ${directory}/member.before-recovery`,
      ...rearm,
      `conclave-node --data-dir ${directory} --force-new-cluster USUAL-FLAGS`,
    ),
    step(
      'When it logs "ready to serve client requests", remove the flag. Only then move the data of the other members aside, including any --wal-dir.',
      ...others.map(moveAside),
    ),
    step(
      `Add, start and promote the others, one at a time (${DOCS}). With --auto-join, only start them.`,
      ...additions,
    ),
  ];
}

/** The serving side has removed the member if it was started with `--force-new-cluster`. */
function rejoinCommands({ memberId, members: own }: MemberCopy, { members }: Situation): string[] {
  const current = members.find(({ id }) => id === memberId);
  if (current === undefined) return own.filter(({ id }) => id === memberId).map(addCommand);
  return [`conclavectl member replace ${hexId(memberId)} --peer-urls ${peerUrlsOf(current)}`];
}

function addCommand(member: Member): string {
  return `conclavectl member add ${word(flagNameOf(member))} --peer-urls ${peerUrlsOf(member)} --learner`;
}

function restoreSteps({ source, timeline }: ArchiveCopy, { voters }: Situation): RecoveryStep[] {
  const key = source.keyFile === null ? '' : ` --backup-key-file ${shellWord(source.keyFile)}`;
  const from = `conclavectl backup restore --from ${shellWord(source.url)}${key} --timeline ${timeline}`;
  const listed = voters.map((one) => ({
    name: flagNameOf(one),
    urls: one.peerURLs.length > 0 ? one.peerURLs : ['PEER-URL'],
  }));
  const all = listed.length > 0 ? listed : [{ name: 'NAME', urls: ['PEER-URL'] }];
  const cluster = word(all.flatMap(({ name, urls }) => urls.map((url) => `${name}=${url}`)).join());
  return [
    step(
      'On each host, restore into a new directory, and keep the old one. Choose a token that you have not used before.',
      ...all.map(
        ({ name, urls }) =>
          `${from} --data-dir NEW-DIR --name ${word(name)} --initial-cluster ${cluster} --initial-cluster-token NEW-TOKEN --initial-advertise-peer-urls ${word(urls.join())}`,
      ),
    ),
    step('Start each member with the same --data-dir, --name and --initial-* flags.'),
  ];
}

/** Members supply these texts, and the operator pastes them into a shell. */
function word(text: string): string {
  return shellWord(escapeText(text));
}

function endpointsFlag({ memberId }: MemberCopy, members: readonly Member[]): string {
  const [url = 'CLIENT-URL'] = members.find(({ id }) => id === memberId)?.clientURLs ?? [];
  return ` --endpoints ${word(url)}`;
}

function directoryOf({ dataDir }: MemberCopy): string {
  return dataDir === '' ? 'DATA-DIR' : word(dataDir);
}

function peerUrlsOf({ peerURLs }: Member): string {
  return word(peerURLs.join() || 'PEER-URL');
}

/** The data directory itself may be a mount point. */
function moveAside(copy: MemberCopy): string {
  const member = `${directoryOf(copy)}/member`;
  const host = copy.type === 'running' ? `  # on ${copy.label}` : '';
  return `mv ${member} ${member}.aside-${copy.lastTerm}-${copy.lastIndex}${host}`;
}

export function formatRecoveryPlan({ copies, notes, choices }: RecoveryPlan): string {
  const rows = copies.map(
    ({ label, lastTerm, lastIndex, isNewest, detail }) =>
      `  ${label}: term ${lastTerm}, index ${lastIndex}${isNewest ? ', newest' : ''} (${detail})`,
  );
  const sections = choices.map(({ title, loses, steps }, i) => [
    `choice ${i + 1}: ${title}`,
    `  loses: ${loses.join('; ') || 'nothing'}`,
    ...steps.flatMap(({ text, commands }, n) => [
      `  ${n + 1}. ${text}`,
      ...commands.map((line) => `       ${line}`),
    ]),
  ]);
  return [
    rows.length === 0 ? [] : ['copies of the data:', ...rows],
    notes.map((note) => `note: ${note}`),
    ...sections,
  ]
    .filter((lines) => lines.length > 0)
    .map((lines) => `${lines.join('\n')}\n`)
    .join('\n');
}
