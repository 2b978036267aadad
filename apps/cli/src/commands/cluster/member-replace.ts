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
import {
  findReplacement,
  joinEnvironment,
  otherFlagsText,
  plaintextPeerWarning,
  replacementBlocker,
  startCommandLines,
} from '@conclave/diagnostics';
import { retry, ELECTION, isTransient } from '@conclave/sdk/transient';
import { ClusterService, type Member } from '@conclave/wire';
import { type Endpoints } from '../../shared/connection/endpoints.js';
import { memberChangeText } from '../../shared/print/simple.js';
import {
  type MemberArgument,
  argumentText,
  findMember,
  listMembers,
  unknownName,
} from '../../shared/subcommand/member-id.js';
import { inspectMember } from '../doctor/inspect-member.js';
import { addLearner, fetchStatuses, promoteWhenReady } from './learner.js';

export interface MemberReplaceOptions {
  readonly member: MemberArgument;
  /** Empty keeps the name of the replaced member. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  /** Proceeds even if the old member still responds or is no longer in the member list. */
  readonly force: boolean;
  readonly waitMs: number;
}

const TRIES_MAX = 10;
const PAUSE_MS = 1000;

/** Represents a member that was specified by name and has already been removed. */
const REMOVED_ID = 0n;

interface Progress {
  /** Resolved once, because the new member usually takes over the name. */
  id: bigint | null;
  /**
   * True once this run has requested the removal, so that a missing member is expected on a retry.
   */
  removalRequested: boolean;
  /** The name of the failed member, which the member list no longer has on a retry. */
  oldName: string;
}

/** Retries while there is no leader. Each attempt skips the steps that are complete. */
export async function replaceMember(
  options: MemberReplaceOptions,
  endpoints: Endpoints,
  printer: MemberOutput,
): Promise<void> {
  const progress: Progress = { id: null, removalRequested: false, oldName: '' };
  const replace = () => replaceOnce(options, endpoints, printer, progress);
  return retry(replace, PAUSE_MS, (error, tries) => {
    if (!isTransient(error, ELECTION) || tries === TRIES_MAX) return false;
    printer.log(`${(error as Error).message}; retrying`);
    return true;
  });
}

/** Only the metrics show whether a learner is a standby. */
function fetchMemberFacts(
  endpoints: Endpoints,
  members: readonly Member[],
): ReturnType<typeof fetchStatuses> {
  if (!members.some(({ isLearner, name }) => isLearner && name !== ''))
    return fetchStatuses(endpoints, members);
  return Promise.all(
    members.map((one) => inspectMember(endpoints, endpoints.connection, one, new Map())),
  );
}

async function replaceOnce(
  options: MemberReplaceOptions,
  endpoints: Endpoints,
  printer: MemberOutput,
  progress: Progress,
): Promise<void> {
  const members = await listMembers(endpoints);
  const id = (progress.id ??= await failedMemberId(options, members, endpoints));
  const label = id === REMOVED_ID ? argumentText(options.member) : hexId(id);
  if (id === REMOVED_ID) progress.oldName = options.member.name ?? '';
  const dead = members.find((m) => m.ID === id);
  let learner = findReplacement({ ...options, id }, members);
  if (dead === undefined && learner?.isLearner === false) {
    return printer.print(
      `Member ${label} was already replaced by voting member ${hexId(learner.ID)}; nothing to do`,
    );
  }
  const seen = await fetchMemberFacts(endpoints, members);
  // The given endpoints may belong to the failed member, so add those of the live members.
  const alive = seen.filter((s) => s.status !== null && s.member.ID !== id);
  endpoints.use([...endpoints.urls, ...alive.flatMap((s) => s.member.clientURLs)]);
  const force = options.force || progress.removalRequested;
  const rejection = replacementBlocker({ ...options, id, force }, seen);
  if (rejection !== null) throw new Error(rejection);
  const warning = plaintextPeerWarning(options.peerURLs, members);
  if (warning !== null) printer.log(`warning: ${warning}`);
  if (dead !== undefined) {
    progress.removalRequested = true;
    progress.oldName = dead.name;
    const response = await endpoints.request(ClusterService.memberRemove, { ID: id });
    printer.print(memberChangeText(id, 'removed from', response.header));
  } else printer.log(`${label} is not in the member list; skipping its removal`);
  const { log } = printer;
  if (learner === undefined) {
    const { member, header } = await addLearner(endpoints, options.peerURLs, log);
    if (member === null) throw new Error('the MemberAdd response contains no member');
    printer.print(memberChangeText(member.ID, 'added as learner to', header));
    learner = member;
  }
  if (learner.name === '') {
    const name = options.name || progress.oldName;
    printer.print(startingText(name || 'NAME', learner, await listMembers(endpoints)));
    if (name === '') log('the name of the old member is unknown; replace NAME, or pass --name');
  }
  const promoted = await promoteWhenReady(endpoints, learner.ID, options.waitMs, log);
  printer.print(memberChangeText(learner.ID, 'promoted in', promoted));
}

/** After an interruption, a name belongs to no member, or to the replacement. */
async function failedMemberId(
  options: MemberReplaceOptions,
  members: readonly Member[],
  endpoints: Endpoints,
): Promise<bigint> {
  const { member, force } = options;
  const found = findMember(member, members);
  if (member.id !== null && (found === undefined || found.ID === member.id)) return member.id;
  const replacement = findReplacement({ ...options, id: REMOVED_ID }, members);
  if (found === undefined) {
    if (replacement !== undefined || force) return REMOVED_ID;
    const advice = 'If it was already removed, use --force to add its replacement';
    throw unknownName(member, members, advice);
  }
  if (found !== replacement || !found.isLearner) return found.ID;
  const [seen] = await fetchStatuses(endpoints, [found]);
  return seen?.status ? REMOVED_ID : found.ID;
}

export interface MemberOutput {
  /** Prints a result to standard output. */
  readonly print: (text: string) => void;
  /** Prints a progress message to standard error. */
  readonly log: (text: string) => void;
}

/**
 * The command line that starts a new member, with placeholders for its data directory and client
 * URLs.
 */
export function startingText(name: string, added: Member, members: readonly Member[]): string {
  const start = { name, dataDirectory: 'DIR', clientURLs: 'CLIENT_URL' };
  return [
    'Start the new member with an empty data directory and its own client URLs:',
    ...startCommandLines(start, added, members).map((line) => `  ${line}`),
    otherFlagsText(members),
    'With systemd, set these variables in /etc/default/conclave-node instead, with its listen and client URLs:',
    joinEnvironment(name, added, members).replaceAll(/^/gm, '  '),
  ].join('\n');
}
