/** Renders a recovery plan as instructions and shell commands. Upper-case words are placeholders. */
import { escapeText, hexId, shellWord, unreachable } from '@conclave/base';
import {
  type ListedMember,
  type RecoveryPlan,
  type RecoveryStep,
  type StepTarget,
  listOf,
} from '@conclave/diagnostics';
import { FORCE_RECORD } from '@conclave/member';

export interface StepText {
  readonly text: string;
  readonly commands: readonly string[];
}

type StepOf<T> = Extract<RecoveryStep, { readonly type: T }>;

const EXISTING = '--initial-cluster-state existing';
const stepText = (text: string, ...commands: string[]): StepText => ({ text, commands });
/** Members supply these texts, and the operator pastes them into a shell. */
const word = (text: string): string => shellWord(escapeText(text));
const nameOf = ({ id, name }: ListedMember): string => escapeText(name) || hexId(id);
const namesOf = (members: readonly ListedMember[]): string => listOf(members.map(nameOf));
const flagNameOf = ({ id, name }: ListedMember): string => name || `NAME-OF-${hexId(id)}`;
const directoryOf = ({ dataDir }: StepTarget): string => word(dataDir || 'DATA-DIR');
const on = (member: ListedMember, command: string): string => `${command}  # on ${nameOf(member)}`;
const start = (member: ListedMember, flags: string): string =>
  on(member, `conclave-node USUAL-FLAGS ${flags}`);

function peerUrlsOf(member: ListedMember): readonly string[] {
  return member.peerURLs.length > 0 ? member.peerURLs : [`PEER-URL-OF-${flagNameOf(member)}`];
}

function initialClusterOf(members: readonly ListedMember[]): string {
  const entries = members.flatMap((one) =>
    peerUrlsOf(one).map((url) => `${flagNameOf(one)}=${url}`),
  );
  return `--initial-cluster ${word(entries.join())}`;
}

function endpointsOf({ clientURLs }: ListedMember): string {
  return `--endpoints ${word(clientURLs.join() || 'CLIENT-URL')}`;
}

/** The data directory itself may be a mount point. A new name keeps the data of an earlier recovery. */
function saveData(tool: 'cp -a' | 'mv', member: StepTarget): string {
  const directory = directoryOf(member);
  const save = `${tool} ${directory}/member "$(mktemp -d ${directory}/saved.XXXXXX)"`;
  // A member that has lost its disk has nothing to move.
  return on(member, tool === 'mv' ? `test ! -e ${directory}/member || ${save}` : save);
}

export function describeStep(step: RecoveryStep): StepText {
  switch (step.type) {
    case 'start':
      return stepText(
        `Repair the network, or start them with their current data directories. ${EXISTING} keeps a member whose data is missing from creating an empty cluster. If a member exits because its data was rolled back or is corrupt, do not repeat this; run doctor with its --data-dir.`,
        ...step.members.map((one) => start(one, EXISTING)),
      );
    case 'stop-all':
      return stepText('Stop all members, and make sure that none restarts by itself.');
    case 'stop':
      return stepText(`Stop ${namesOf(step.members)} on the forked side.`);
    case 'save-snapshot':
      return stepText(
        'Stop the clients, and save the data of the side that has the quorum.',
        `conclavectl snapshot save "$(mktemp -d majority.XXXXXX)/majority.backup" --endpoints ${word(step.member.clientURLs[0] ?? 'CLIENT-URL')}`,
      );
    case 'save-log':
      return stepText(
        `Save the log entries of ${nameOf(step.member)} that the other side lacks.`,
        on(
          step.member,
          `conclavectl log dump --data-dir ${directoryOf(step.member)} --from ${step.fromIndex} >> forked-${hexId(step.member.id)}.log`,
        ),
      );
    case 'copy-data':
      return stepText(
        `Copy the data of ${nameOf(step.member)}, including any --wal-dir. If the directory is on another host, first copy it to the host of ${nameOf(step.member)}.`,
        saveData('cp -a', step.member),
      );
    case 'force':
      return describeForce(step);
    case 'remove-flag':
      return stepText(
        `When it logs "ready to serve client requests", restart it without --force-new-cluster${step.member.isLearner ? ' and --standby' : ''}. Do not continue unless it serves your data.`,
        start(step.member, `--data-dir ${directoryOf(step.member)} ${EXISTING}`),
      );
    case 'move-aside':
      return stepText(
        `Move any data of ${namesOf(step.members)} aside, including any --wal-dir.`,
        ...step.members.map((one) => saveData('mv', one)),
      );
    case 'join':
      return describeJoin(step);
    case 'restore':
    case 'start-restored':
      return describeRestore(step);
    default:
      return unreachable(step);
  }
}

function describeForce({ member }: StepOf<'force'>): StepText {
  const directory = directoryOf(member);
  return stepText(
    `Delete the record of any earlier forced start, and start ${nameOf(member)} with --force-new-cluster. If an upgrade is not finalized, add --revision-gap=finalize, or new writes can get the revisions of lost ones.`,
    on(member, `rm -f ${directory}/member/${FORCE_RECORD}`),
    start(member, `--data-dir ${directory} ${EXISTING} --force-new-cluster`),
  );
}

function describeJoin({ member, via, replaces, initialCluster }: StepOf<'join'>): StepText {
  const urls = `--peer-urls ${word(peerUrlsOf(member).join())}`;
  const endpoints = endpointsOf(via);
  const id = hexId(member.id);
  const add = `conclavectl member add ${word(flagNameOf(member))} ${urls}`;
  // `member replace` always promotes.
  const learner = [...(replaces ? [`conclavectl member remove ${id}`] : []), `${add} --learner`];
  const voter = [replaces ? `conclavectl member replace ${id} ${urls}` : add];
  const when = member.isLearner
    ? 'then start it'
    : 'and start it when the command prints "added as learner"';
  return stepText(
    `${replaces ? 'Replace' : 'Add'} ${nameOf(member)}, ${when}. With --auto-join, only the start is needed, and discovery flags take the place of --initial-cluster.`,
    ...(member.isLearner ? learner : voter).map((command) => `${command} ${endpoints}`),
    start(member, `${initialClusterOf(initialCluster)} ${EXISTING}`),
  );
}

const UNKNOWN_MEMBER = { id: 0n, name: 'NAME', isLearner: false, peerURLs: [], clientURLs: [] };

function describeRestore(step: StepOf<'restore' | 'start-restored'>): StepText {
  const members: readonly ListedMember[] =
    step.members.length > 0 ? step.members : [UNKNOWN_MEMBER];
  const flags = `--data-dir NEW-DIR ${initialClusterOf(members)} --initial-cluster-token NEW-TOKEN`;
  if (step.type === 'start-restored') {
    return stepText(
      'When the restore has succeeded on every host, start each member. Keep the new --data-dir and token in its configuration.',
      ...members.map((one) => start(one, `${flags} ${EXISTING}`)),
    );
  }
  const { url, keyFile, timeline } = step.archive;
  const key = keyFile === null ? '' : ` --backup-key-file ${shellWord(keyFile)}`;
  const restore = `conclavectl backup restore --from ${shellWord(url)}${key} --timeline ${timeline}`;
  return stepText(
    'On each host, restore into a new directory, and keep the old one. Choose a token that you have not used before. If a host is lost, use the name and URLs of another instead.',
    ...members.map((one) =>
      on(
        one,
        `${restore} ${flags} --name ${word(flagNameOf(one))} --initial-advertise-peer-urls ${word(peerUrlsOf(one).join())}`,
      ),
    ),
  );
}

/** The `recovery` field of `doctor -w json`. */
export function recoveryJson({ choices, ...rest }: RecoveryPlan): object {
  const described = choices.map(({ steps, ...choice }) => ({
    ...choice,
    steps: steps.map((step) => ({ type: step.type, ...describeStep(step) })),
  }));
  return { ...rest, choices: described };
}

export function formatRecoveryPlan({ copies, notes, choices }: RecoveryPlan): string {
  const rows = copies.map(
    ({ label, lastTerm, lastIndex, isNewest, detail }) =>
      `  ${label}: term ${lastTerm}, index ${lastIndex}${isNewest ? ', newest' : ''} (${detail})`,
  );
  const sections = choices.map(({ title, loses, steps }, i) => [
    `choice ${i + 1}: ${title}`,
    `  loses: ${loses.join('; ') || 'nothing'}`,
    ...steps
      .map(describeStep)
      .flatMap(({ text, commands }, n) => [
        `  ${n + 1}. ${text}`,
        ...commands.map((line) => `       ${line}`),
      ]),
  ]);
  const legend = [
    "USUAL-FLAGS are all of the member's flags, including TLS. The flags that follow replace those of the same name.",
    'With systemd, set each flag as a variable in /etc/default/conclave-node, such as ETCD_FORCE_NEW_CLUSTER=true, and restart the unit.',
    'When a step restarts the member without a flag, delete its variable. Do not leave ETCD_FORCE_NEW_CLUSTER in the file.',
    'If authentication is enabled, run conclavectl as a user with the root role.',
  ];
  return [
    rows.length === 0 ? [] : ['copies of the data:', ...rows],
    notes.map((note) => `note: ${note}`),
    ...sections,
    choices.length === 0 ? [] : legend,
  ]
    .filter((lines) => lines.length > 0)
    .map((lines) => `${lines.join('\n')}\n`)
    .join('\n');
}
