/** Renders a recovery plan as instructions and shell commands. Upper-case words are placeholders. */
import { escapeText, hexId, shellWord, unreachable } from '@conclave/base';
import {
  type ServiceCommands,
  type Target,
  adviceText,
  listOf,
  saveSnapshot,
  word,
} from '@conclave/diagnostics';
import type { ListedMember, RecoveryPlan, RecoveryStep, StepTarget } from '@conclave/recovery';

export interface StepText {
  readonly text: string;
  readonly commands: readonly string[];
}

type StepOf<T> = Extract<RecoveryStep, { readonly type: T }>;

const stepText = (text: string, ...commands: (string | null)[]): StepText => ({
  text,
  commands: commands.filter((command) => command !== null),
});
const nameOf = ({ id, name }: ListedMember): string => escapeText(name) || hexId(id);
const namesOf = (members: readonly ListedMember[]): string => listOf(members.map(nameOf));
const targetOf = ({ id, name }: ListedMember): Target => ({ name: name || `NAME-OF-${hexId(id)}` });
/** The copy that a recovery continues from may be in another directory than the configured one. */
const sourceOf = (member: StepTarget): Target => ({ ...targetOf(member), dataDir: member.dataDir });
const allOf = (members: readonly ListedMember[]): Target[] =>
  members.length > 0 ? members.map(targetOf) : [{ name: 'NAME' }];

function acceptFlag(
  { accepted, replacesQuorum }: StepOf<'force' | 'move-aside' | 'restore'>,
  { type }: ServiceCommands,
): string {
  const risks = replacesQuorum && type === 'helm' ? ['live-quorum', ...accepted] : accepted;
  return risks.length === 0 ? '' : ` --accept ${risks.join()}`;
}

export function describeStep(step: RecoveryStep, service: ServiceCommands): StepText {
  switch (step.type) {
    case 'start':
      return describeRestart(step, service);
    case 'stop-all':
    case 'stop': {
      const who =
        step.type === 'stop' ? `${namesOf(step.members)} on the forked side` : 'all members';
      const text =
        service.type === 'helm'
          ? 'Pods cannot stay stopped, so the next steps prepare running members and restart them.'
          : `Stop ${who}, and make sure that none restarts by itself. Skip a host that is lost.`;
      return stepText(text, ...allOf(step.members).map((one) => service.stop(one)));
    }
    case 'save-snapshot':
      return stepText(
        'Stop the clients, and save the data of the side that has the quorum.',
        adviceText(
          saveSnapshot(
            `majority-$(date +%s).backup --endpoints ${word(step.member.clientURLs[0] ?? 'CLIENT-URL')}`,
          ),
          service,
        ),
      );
    case 'save-log':
      return stepText(
        `Save the log entries of ${nameOf(step.member)} that the other side lacks.`,
        service.inspect(
          targetOf(step.member),
          `log dump --data-dir ${word(step.member.dataDir || 'DATA-DIR')} --from ${step.fromIndex} >> forked-${hexId(step.member.id)}.log`,
        ),
      );
    case 'force':
      return stepText(
        `Prepare ${nameOf(step.member)} to continue alone. If the copy is not in its data directory, put it there first.`,
        service.recover(sourceOf(step.member), `continue${acceptFlag(step, service)}`),
      );
    case 'start-forced':
      return stepText(
        `Start it${step.member.isLearner ? ' without --standby' : ''}. Do not continue until it serves your data.`,
        service.start(sourceOf(step.member)),
      );
    case 'move-aside':
      return stepText(
        `Prepare ${namesOf(step.members)} to rejoin. Any previous data is moved aside at the next start.`,
        ...allOf(step.members).map((one) =>
          service.recover(one, `rejoin${acceptFlag(step, service)}`),
        ),
      );
    case 'join':
      return describeJoin(step, service);
    case 'restore': {
      const { url, timeline } = step.archive;
      const args = `restore ${shellWord(url)} --timeline ${timeline}${acceptFlag(step, service)}`;
      return stepText(
        'Prepare every member to restore the backup. If a host is lost, set up another with its configuration.',
        ...allOf(step.members).map((one) => service.recover(one, args)),
      );
    }
    case 'start-restored':
      return stepText(
        'When every member is prepared, start them all.',
        ...allOf(step.members).map((one) => service.start(one)),
      );
    default:
      return unreachable(step);
  }
}

function describeRestart(
  { members, prepared = [] }: StepOf<'start'>,
  service: ServiceCommands,
): StepText {
  const text =
    'Repair the network, or start those whose data directories are intact. A start carries out any recovery that was prepared on the member, so withdraw that first with `recover cancel`. ' +
    'If a member exits because its data was reverted or is corrupt, do not repeat this; run doctor with its --data-dir.';
  const cancels = prepared.map((one) => service.recover(sourceOf(one), 'cancel'));
  if (service.type === 'helm')
    return stepText(
      `${text} Kubernetes starts the pods once their nodes and volumes are available.`,
      ...cancels,
    );
  // The flag keeps a member whose data is missing from creating an empty cluster.
  const start = (member: ListedMember): string =>
    service.start(targetOf(member)).replace('USUAL-FLAGS', '$& --initial-cluster-state existing');
  return stepText(text, ...cancels, ...members.map(start));
}

function describeJoin(step: StepOf<'join'>, service: ServiceCommands): StepText {
  const { member, via, replaces, autoJoins } = step;
  const target = targetOf(member);
  const [text, start] = [`Start ${nameOf(member)}`, service.start(target)];
  if (autoJoins) return stepText(`${text}. It joins by itself.`, start);
  const urls = `--peer-urls ${word(member.peerURLs.join() || `PEER-URL-OF-${target.name}`)}`;
  const id = hexId(member.id);
  const add = `add ${word(target.name)} ${urls}`;
  // `member replace` always promotes.
  const learner = [...(replaces ? [`remove ${id}`] : []), `${add} --learner`];
  const changes = (member.isLearner ? learner : [replaces ? `replace ${id} ${urls}` : add]).map(
    (args) =>
      `${service.client} member ${args} --endpoints ${word(via.clientURLs.join() || 'CLIENT-URL')}`,
  );
  return autoJoins === false
    ? stepText(`${text}, and add it to the cluster.`, start, ...changes)
    : stepText(
        `${text}. Unless the members have --auto-join, then run: ${changes.join('; ')}`,
        start,
      );
}

/** The `recovery` field of `doctor -w json`. */
export function recoveryJson({ choices, ...rest }: RecoveryPlan, service: ServiceCommands): object {
  const described = choices.map(({ steps, ...choice }) => ({
    ...choice,
    steps: steps.map((step) => ({ type: step.type, ...describeStep(step, service) })),
  }));
  return { ...rest, choices: described };
}

export function formatRecoveryPlan(
  { copies, notes, choices }: RecoveryPlan,
  service: ServiceCommands,
): string {
  const rows = copies.map(
    ({ label, lastTerm, lastIndex, isNewest, detail }) =>
      `  ${label}: term ${lastTerm}, index ${lastIndex}${isNewest ? ', newest' : ''} (${detail})`,
  );
  const sections = choices.map(({ title, loses, warning, steps }, i) => [
    `choice ${i + 1}: ${title}`,
    `  loses: ${loses.join('; ') || 'nothing'}`,
    ...(warning === undefined ? [] : [`  warning: ${warning}`]),
    ...steps
      .map((step) => describeStep(step, service))
      .flatMap(({ text, commands }, n) => [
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
