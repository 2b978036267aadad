/**
 * `conclavectl recover`: compares the copies of the data, and leaves a request in the data directory,
 * which the member's next start carries out (ADR 38). It never changes the member's own files.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ACCESS_RETURNS, PROCESS, RESTART_CLIENTS } from '@conclave/diagnostics';
import type { StagedPoint } from '@conclave/migration';
import { minimizeMemory } from '@conclave/process';
import {
  type Assessment,
  RISKS,
  type RecoveryAction,
  type RecoveryContext,
  type RestorePoint,
  type Risk,
  assessRecovery,
  describeCopies,
  encodeRecoveryRequest,
  memberListConflict,
} from '@conclave/recovery';
import { GAP_MODES, type GapMode, revisionBound } from '@conclave/statemachine';
import { RequestFiles } from '@conclave/storage';
import type { CommandCall, CommandRunner } from '../../shared/command.js';
import type { CliFlag } from '../../shared/flags/flag-table.js';
import { type Flags, readFlags } from '../../shared/flags/parse-flags.js';
import {
  EXIT_ERROR,
  UsageError,
  orUsageError,
  withFileErrors,
} from '../../shared/subcommand/errors.js';
import { interruptible } from '../../shared/subcommand/interruptible.js';
import { formatRecoveryPlan } from '../doctor/plan-text.js';
import { serviceCommands } from '../doctor/service-commands.js';
import { isMemoryTight } from '../../shared/tight-memory.js';
import { withinContainerMemory } from '../../shared/container-memory.js';
import { RECOVER, RECOVER_CONTINUE, RECOVER_RESTORE } from './flags.js';
import {
  COMMAND_LINE_SOURCE,
  type MemberConfig,
  becomeMemberUser,
  readMemberConfig,
} from './member-config.js';
import { checkDataIsNotElsewhere } from './misplaced-data.js';
import { hasJustContinued } from './repeated-continue.js';
import { withScratch } from './scratch-directory.js';
import {
  type BackupSource,
  archiveSource,
  highestArchivedRevision,
  isLatestPoint,
  isRestoredFrom,
  openFileSource,
  readArchiveId,
  stageBackup,
} from './stage-backup.js';
import { type MemberSurvey, findSavedData, otherMembers, surveyMember } from './survey-member.js';

const [ACCESS, CLIENTS] = [`access: ${ACCESS_RETURNS}`, `clients: ${RESTART_CLIENTS}`];
const CONSEQUENCES = { rejoin: [], continue: [CLIENTS], restore: [ACCESS, CLIENTS] } as const;

export const recoverRejoin = recoverCommand('rejoin', RECOVER);
export const recoverContinue = recoverCommand('continue', RECOVER_CONTINUE);
export const recoverRestore = recoverCommand('restore', RECOVER_RESTORE);

export const recoverCancel = withFileErrors('recover', async (call) => {
  const { memberArgs } = readArguments(call, [], 0);
  const config = readMemberConfig(memberArgs, call.environment);
  becomeMemberUser(config, false);
  await checkDataIsNotElsewhere(config);
  const files = new RequestFiles(config.dataDir);
  if (files.read() === null)
    return call.out.print(`nothing to do: ${config.name} has no pending recovery`);
  const saved = findSavedData(config);
  if (saved !== null) {
    const log = config.walDir
      ? ` move its log from ${path.join(config.walDir, path.basename(saved))} to ${config.walDir},`
      : '';
    throw new Error(
      `cannot withdraw the recovery, because ${config.name} would then start without data. Its previous data is in ${saved}. ` +
        `To return to it, stop the member, replace ${path.join(config.dataDir, 'member')} with that directory,${log} and repeat this command. ` +
        'Otherwise, run `conclavectl recover restore` or `conclavectl recover rejoin`, which replaces the request',
    );
  }
  files.remove();
  call.out.print(
    `withdrew the recovery of ${config.name}; if the member is waiting for it, restart the member`,
  );
});

function readArguments(
  { args }: CommandCall,
  table: readonly CliFlag[],
  wordsMax: number,
): { flags: Flags; memberArgs: readonly string[] | null } {
  const end = args.indexOf('--');
  const flags = orUsageError(readFlags(end < 0 ? args : args.slice(0, end), table));
  const extra = flags.words[wordsMax];
  if (extra !== undefined) throw new UsageError(`unexpected argument ${extra}`);
  const memberArgs = end < 0 ? null : args.slice(end + 1);
  // The member also has --dry-run, so its parser would accept it, and the recovery would be prepared.
  for (const { name } of RECOVER) {
    if (memberArgs?.some((arg) => /^--?([^=]*)/.exec(arg)?.[1] === name))
      throw new Error(`only the member's flags can follow "--"; move --${name} before "--"`);
  }
  return { flags, memberArgs };
}

function recoverCommand(action: RecoveryAction, table: readonly CliFlag[]): CommandRunner {
  return withFileErrors('recover', async (call) => {
    const { flags, memberArgs } = readArguments(call, table, action === 'restore' ? 1 : 0);
    const options = readOptions(action, flags);
    const file = action === 'restore' ? openFileSource(flags) : null;
    const config = readMemberConfig(memberArgs, call.environment);
    if (isMemoryTight(config.memoryLimit.bytes)) minimizeMemory();
    const source = action === 'restore' ? (file ?? archiveSource(flags, config)) : null;
    if (source !== null) checkRestorable(config);
    const isMissing = !fs.existsSync(config.dataDir);
    const createsDirectory = !options.isDryRun && action !== 'continue';
    becomeMemberUser(config, createsDirectory);
    await checkDataIsNotElsewhere(config);
    if (createsDirectory) fs.mkdirSync(config.dataDir, { recursive: true, mode: 0o700 });
    call.exitWithoutWaiting?.();
    call.out.print(
      `member ${config.name}, with the data directory ${config.dataDir} (from ${config.source})\n`,
    );
    return withScratch(config.dataDir, async (scratch) => {
      const found = await withinContainerMemory(call, EXIT_ERROR, () => surveyMember(config));
      if (found.own === 'empty' && findSavedData(config) === null) {
        const state = isMissing ? 'does not exist' : 'has no data';
        call.out.print(
          `warning: ${config.dataDir} ${state}, so ${config.name} is treated as a member that has lost its disk. If it has not, correct --data-dir and repeat this command\n`,
        );
      }
      const recovery = new Recovery(call, config, options, found);
      return source === null ? recovery.prepare(scratch) : recovery.prepareRestore(source, scratch);
    });
  });
}

interface Options {
  readonly action: RecoveryAction;
  readonly isDryRun: boolean;
  readonly accepted: readonly Risk[];
  readonly revisionGap: GapMode;
  readonly skipEntry: string;
}

function readOptions(action: RecoveryAction, flags: Flags): Options {
  const accepted = flags
    .all('accept')
    .flatMap((list) => list.split(','))
    .map((name) => {
      const risk = RISKS.find((known) => known === name);
      if (risk !== undefined) return risk;
      throw new UsageError(`--accept must list some of ${RISKS.join(', ')}, got "${name}"`);
    });
  const gap = flags.given('revision-gap') ?? 'on';
  const revisionGap = GAP_MODES.find((mode) => mode === gap);
  if (revisionGap === undefined)
    throw new UsageError(`--revision-gap must be on, off or finalize, got "${gap}"`);
  const skipEntry = flags.given('unsafe-skip-entry') ?? '';
  if (!/^(\d+-[\da-f]{8})?$/.test(skipEntry)) {
    throw new UsageError(
      `--unsafe-skip-entry must be the ID in the member's log, such as 4711-9f3c01aa, got "${skipEntry}"`,
    );
  }
  return {
    action,
    isDryRun: flags.bool('dry-run'),
    accepted: [...new Set(accepted)],
    revisionGap,
    skipEntry,
  };
}

function checkRestorable({ standby, autoJoin, bootstrap }: MemberConfig): void {
  if (standby) {
    throw new Error(
      'a standby takes no part in a restore; restore the voting members, and then run `conclavectl recover rejoin` here',
    );
  }
  if (autoJoin === null && (bootstrap.type === 'v2' || bootstrap.type === 'v3')) {
    throw new Error(
      'a discovery token creates only one cluster; add --auto-join to the flags of every member, and repeat this command',
    );
  }
}

class Recovery {
  readonly #call: CommandCall;
  readonly #config: MemberConfig;
  readonly #options: Options;
  readonly #found: MemberSurvey;
  readonly #files: RequestFiles;

  constructor(call: CommandCall, config: MemberConfig, options: Options, found: MemberSurvey) {
    this.#call = call;
    this.#config = config;
    this.#options = options;
    this.#found = found;
    this.#files = new RequestFiles(config.dataDir);
    const { survey } = found;
    const report = formatRecoveryPlan(
      { copies: describeCopies(survey), notes: survey.notes, choices: [] },
      PROCESS,
    );
    call.out.print(report || 'no copy of the data was found\n');
  }

  /** For `rejoin` and `continue`. Returns the exit code. */
  async prepare(scratch: string): Promise<number> {
    const { name, autoJoin } = this.#config;
    const { own, configured } = this.#found;
    const { action } = this.#options;
    if (action === 'continue' && typeof own === 'string') {
      throw new Error(
        `the data directory of ${name} is ${own}; run \`conclavectl doctor\` to find the newest copy`,
      );
    }
    const assessment = this.#assess(undefined, await this.#repeatsContinue(scratch));
    // With authentication, a client port withholds the peer URLs.
    const listed = assessment.target?.members.filter(({ peerURLs }) => peerURLs.length > 0) ?? [];
    const members = otherMembers(listed.length > 0 ? listed : configured, this.#config);
    if (action === 'rejoin' && members.length === 0 && autoJoin === null && own === 'empty') {
      throw new Error('no other member was found; list the running members in --initial-cluster');
    }
    const effect =
      action === 'continue'
        ? 'copies its data aside, removes all other members and continues alone'
        : `${own === 'empty' ? '' : 'moves its data aside and '}joins the cluster as a new member`;
    const code = this.#review(assessment, effect);
    if (code !== null) return code;
    this.#write(members, null, null);
    this.#printNextSteps(
      action === 'continue' ? this.#afterContinue() : this.#afterRejoin(assessment),
    );
    return 0;
  }

  /** These options request something that the earlier recovery may not have done. */
  async #repeatsContinue(scratch: string): Promise<boolean> {
    const { own } = this.#found;
    const { action, accepted, revisionGap, skipEntry } = this.#options;
    const hasOptions = accepted.length > 0 || revisionGap === 'finalize' || skipEntry !== '';
    if (action !== 'continue' || hasOptions || typeof own === 'string') return false;
    return withinContainerMemory(this.#call, EXIT_ERROR, () => hasJustContinued(own, scratch));
  }

  async prepareRestore(source: BackupSource, scratch: string): Promise<number> {
    const { revisionGap } = this.#options;
    const isLatest = isLatestPoint(source);
    const isLed = this.#found.survey.copies.some((one) => one.type === 'running' && one.hasLeader);
    const archiveId = isLatest && isLed ? await readArchiveId(source) : undefined;
    // Reading a large backup takes long, so this is checked first.
    const early = this.#assess({ isLatest, archiveId, point: null, isRepeated: false });
    if (this.#unaccepted(early).some(({ isNeedless }) => isNeedless))
      return this.#review(early, '') ?? 0;
    const file = path.join(scratch, 'staged.backup');
    const { point, fingerprint, highestRevision, selection } = await interruptible((signal) =>
      withinContainerMemory(this.#call, EXIT_ERROR, () =>
        stageBackup(source, file, this.#call.err, signal),
      ),
    );
    const gap = revisionGap === 'on' ? '' : `, --revision-gap ${revisionGap}`;
    const label = `the backup of revision ${point.revision} (${fingerprint}${gap})`;
    const assessment = this.#assess({
      isLatest,
      archiveId,
      point,
      isRepeated: isRestoredFrom(source, label, this.#found.createdWith),
      members: this.#config.autoJoin === null ? this.#found.configured : undefined,
    });
    const names = this.#found.configured.map(({ name }) => name || 'an unnamed member').join(', ');
    const effect = `${this.#found.own === 'empty' ? '' : 'moves its data aside and '}restores ${label}${point.time && `, from ${point.time}`}`;
    this.#warnAboutMembers(point.members ?? []);
    const code = this.#review(assessment, effect);
    if (code !== null) return code;
    const staged: StagedPoint = {
      staged: `${point.revision}-${fingerprint.replaceAll(/\W+/g, '-')}`,
      revisionGap,
      highestRevision: await this.#highestRevision(source, highestRevision),
    };
    const kept = this.#files.backup(staged.staged);
    fs.renameSync(file, kept);
    this.#write([], { label, value: JSON.stringify(staged) }, kept);
    const same = selection === null ? 'the same command' : `this command with ${selection}`;
    this.#printNextSteps(
      [],
      this.#found.configured.length === 1
        ? 'It will be the only member. Start it'
        : `Run ${same} on every other member${names && ` of the new cluster (${names})`}. Then start each one`,
    );
    return 0;
  }

  #warnAboutMembers(inBackup: MemberSurvey['configured']): void {
    const { own, configured } = this.#found;
    const inData = typeof own === 'string' ? [] : own.members;
    const conflict = this.#config.autoJoin && memberListConflict(configured, inData, inBackup);
    if (conflict) {
      this.#call.out.print(
        `warning: the restore waits for every configured member, and all must have the same list; ${conflict}`,
      );
    } else if (this.#config.autoJoin === null && inData.length + inBackup.length === 0) {
      this.#call.out.print(
        'warning: the members cannot be verified; unless all have the same --initial-cluster, they form separate clusters',
      );
    }
  }

  /** The result becomes part of the restored state, which must be the same on all members. */
  async #highestRevision(source: BackupSource, inSource: number): Promise<number> {
    const config = this.#config;
    const isOwn = source.type === 'archive' && source.archive.url === config.backupUrl;
    const highest = Math.max(
      inSource,
      isOwn ? 0 : await highestArchivedRevision(config, this.#call.err),
    );
    // Without automatic joining, no member passes its value on, and the backup can grow between two
    // hosts. The value is then used only if the clock would not suffice.
    const isShared = config.autoJoin !== null || this.#found.configured.length === 1;
    const isClockBehind = highest >= revisionBound(Date.now());
    if (isClockBehind) {
      this.#call.out.print(
        `warning: this host's clock is behind revision ${highest} of the continuous backup, so new writes skip past that revision. If another member does not print this warning, correct the clocks and repeat the command on all members`,
      );
    }
    return isShared || isClockBehind ? highest : 0;
  }

  #assess(source?: RecoveryContext['source'], hasContinued = false): Assessment {
    const { name, advertisePeerURLs: peerURLs } = this.#config;
    const { survey, own } = this.#found;
    return assessRecovery({
      action: this.#options.action,
      survey,
      name,
      peerURLs,
      own,
      hasContinued,
      ...(source && { source }),
    });
  }

  #unaccepted({ objections }: Assessment): Assessment['objections'] {
    return objections.filter(({ risk }) => !this.#options.accepted.includes(risk));
  }

  /** Prints the assessment. Returns the exit code, or null if the request is to be written. */
  #review(assessment: Assessment, effect: string): number | null {
    const { out, err } = this.#call;
    const open = this.#unaccepted(assessment);
    const override = `--accept ${[...new Set(assessment.objections.map(({ risk }) => risk))].join()}`;
    const needless = open.find(({ isNeedless }) => isNeedless);
    if (needless !== undefined) {
      out.print(
        `nothing to do: ${needless.text}. If ${this.#config.name} is stopped, start it as usual. To proceed anyway, add ${override}`,
      );
      for (const { risk, text, isNeedless } of open) {
        if (!isNeedless) out.print(`if you proceed (${risk}): ${text}`);
      }
      return 0;
    }
    out.print(`effect: at its next start, ${this.#config.name} ${effect}`);
    out.print(`loses: ${assessment.loses.join('; ') || 'nothing'}`);
    for (const line of CONSEQUENCES[this.#options.action]) out.print(line);
    if (assessment.warning) out.print(`warning: ${assessment.warning}`);
    out.print('');
    out.flush();
    for (const { risk, text } of open) err.print(`conclavectl: refusing (${risk}): ${text}`);
    if (open.length > 0) {
      err.print(`Nothing was changed. To proceed anyway, add ${override}`);
      return EXIT_ERROR;
    }
    if (!this.#options.isDryRun) return null;
    out.print('Nothing was changed, because this is a dry run.');
    return 0;
  }

  #write(
    members: MemberSurvey['configured'],
    point: RestorePoint | null,
    backup: string | null,
  ): void {
    const { isDryRun: _isDryRun, ...options } = this.#options;
    const { name, advertisePeerURLs: peerURLs } = this.#config;
    const request = {
      ...options,
      name,
      peerURLs,
      createdMs: Date.now(),
      data: this.#found.seen,
      members,
      point,
    };
    this.#files.write(encodeRecoveryRequest(request), backup);
  }

  #afterContinue(): string[] {
    return [
      ...(this.#config.standby
        ? ['This member is a standby. Remove --standby from its configuration first.']
        : []),
      'When it serves your data, run `recover rejoin` on each other member, and start it.',
    ];
  }

  #afterRejoin({ target }: Assessment): string[] {
    const { name, autoJoin, advertisePeerURLs } = this.#config;
    if (autoJoin !== null) return [];
    const isListed =
      target && otherMembers(target.members, this.#config).length < target.members.length;
    const command = `${serviceCommands(this.#call.environment).client} member ${isListed ? 'replace' : 'add'} ${name} --peer-urls ${advertisePeerURLs.join()}`;
    return [`It has no --auto-join, so it then waits until you run: ${command}`];
  }

  #printNextSteps(later: readonly string[], start = 'Start it'): void {
    const { name, source, advertisePeerURLs } = this.#config;
    const service = serviceCommands(this.#call.environment, this.#config.deployment);
    const isRunning =
      this.#found.survey.copies.some((one) => one.type === 'running' && one.name === name) ||
      this.#found.survey.waiting?.some((one) => one.name === name);
    // A stopped member leaves no note. A running one may not respond to a container that shares its DNS name.
    const mayBeRunning = this.#found.survey.notes.some((note) =>
      advertisePeerURLs.some((url) => note.startsWith(`${url} `)),
    );
    const stop = isRunning || mayBeRunning ? service.stop({ name }) : null;
    const isKnown = service.type !== 'process' && source !== COMMAND_LINE_SOURCE;
    const commands = isKnown
      ? [stop, service.start({ name })].flatMap((line) => (line === null ? [] : `  ${line}`))
      : [];
    const ifRunning =
      this.#found.seen?.last === null
        ? 'it must be restarted'
        : 'stop it and repeat this command, because a new write would cancel the recovery';
    const unknownState = mayBeRunning ? ` If it is still running, ${ifRunning}.` : '';
    const state = isRunning ? ' It is still running, so it must be restarted.' : unknownState;
    const lines = [
      `${name} is prepared.${state} ${start} within an hour${isKnown ? ':' : '.'}`,
      ...commands,
      ...later,
    ];
    for (const line of lines) this.#call.out.print(line);
  }
}
