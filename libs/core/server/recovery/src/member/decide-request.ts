/**
 * Decides whether the request of `conclavectl recover` still holds (ADR 38). If it does, the member
 * preserves its data, and decides again with the flags that the request stands for.
 *
 * Invariant: a request that is stale, or was copied with the directory, has no effect on data. Without data,
 * it prevents the start, because the member could otherwise create an empty cluster.
 */
import {
  REQUEST_FILE,
  REQUEST_LIFETIME_MS,
  type RecoveryRequest,
} from '../formats/recovery-request.js';
import type { DataCopy } from '../model/data-copy.js';
import { isServing } from '../model/quorum.js';
import { checkForce } from './decide-force.js';
import { checkUpgrade } from './decide-upgrade.js';
import { type StartFacts, type StartFlags, isUnknown, reportsOf } from './facts.js';
import { sharesUrl } from './join-rule.js';
import { type Decision, type Plan, observe, refuse, waitToJoin } from './plan.js';

/** The log is missing, or it is all that remains of the member. */
const LOST_PART_CODES: readonly unknown[] = ['no-wal', 'foreign'];

/** Returns null if there is no request, or if the directory cannot be used at all. */
export function decideRequest(facts: StartFacts): Decision | null {
  const { request, data, flags, remains } = facts;
  if (request === undefined || data.type === 'etcd') return null;
  if (data.type === 'unavailable' && !LOST_PART_CODES.includes(data.code)) return null;
  if (isUnknown(request)) {
    return refuse(
      `cannot read ${flags.dataDir}/${REQUEST_FILE}: ${request.unknown}; run \`conclavectl recover\` ` +
        'again, or withdraw the request with `conclavectl recover cancel`',
    );
  }
  if (data.type === 'member' && remains === undefined) return observe('remains');
  const staleness = findStaleness(facts, request);
  if (staleness !== null && data.type === 'empty') {
    return refuse(
      `cannot carry out \`conclavectl recover ${request.action}\`, because ${staleness}, and ${flags.dataDir} ` +
        'has no data to start on; correct the flags, or run `conclavectl recover restore` or `conclavectl recover rejoin`',
    );
  }
  if (staleness !== null) return ignore(request, staleness);
  if (data.type === 'empty') return prepare(request, 'adopt', 'the directory has no data');
  if (request.action === 'continue') return decideContinue(facts, request);
  if (request.action === 'rejoin' && !request.accepted.includes('no-quorum')) {
    if (facts.peers === undefined) return observe('peers');
    const obstacle = checkOtherMembers(reportsOf(facts.peers));
    if (obstacle !== null) {
      return waitToJoin(
        `${obstacle}, so the data stays in place. To start on that data, run ` +
          '`conclavectl recover cancel` and restart the member',
      );
    }
  }
  return prepare(request, 'move', 'moving the data aside');
}

/** Only the members that have a leader count, because this one is about to give up its data. */
function checkOtherMembers(running: readonly DataCopy[]): string | null {
  const led = running.filter(({ hasLeader }) => hasLeader);
  if (led.length === 0) return 'no other member has a leader';
  const hasQuorum = led.some((one) => isServing(one, led));
  return hasQuorum ? null : 'the other members have no quorum without this one';
}

function findStaleness(
  { flags, data, remains, wallMs = 0 }: StartFacts,
  { action, name, peerURLs, createdMs, skipEntry, data: seen }: RecoveryRequest,
): string | null {
  if (name !== flags.name || !sharesUrl(peerURLs, flags.advertisePeerURLs)) {
    return `it is for member ${name} at ${peerURLs.join()}`;
  }
  if (action === 'continue' && data.type !== 'member') return 'the data is missing or damaged';
  if (data.type === 'empty') return null;
  const isReplaced = data.type === 'member' && data.identity.incarnation !== seen?.incarnation;
  if (seen === null || isReplaced) return 'the directory has other data now';
  if (seen.last !== null && remains !== undefined && !isUnknown(remains)) {
    const { index, term } = seen.last;
    // A start was interrupted after it had removed the other members, and has yet to skip the entry.
    const isUnfinished =
      skipEntry !== '' &&
      remains.members.length === 1 &&
      remains.lastIndex > index &&
      remains.lastTerm > term;
    if (!isUnfinished && (remains.lastIndex !== index || remains.lastTerm !== term)) {
      return `the log ends at index ${remains.lastIndex} now, and no longer at ${index}`;
    }
  }
  return Math.abs(wallMs - createdMs) > REQUEST_LIFETIME_MS ? 'it is more than an hour old' : null;
}

/** The other members may have returned since the operator ran the command. */
function decideContinue(facts: StartFacts, request: RecoveryRequest): Decision {
  const { data, remains } = facts;
  if (data.type !== 'member' || remains === undefined || isUnknown(remains)) {
    return ignore(request, 'the data cannot be read');
  }
  if (remains.salvage?.part === 'log' && !request.accepted.includes('lost-writes')) {
    return ignore(request, 'the WAL is damaged now');
  }
  // Once this process listens, it would find itself.
  if (facts.twins === undefined) return observe('twins');
  const obstacle = checkForce(facts, data.identity, remains, request.accepted);
  if (obstacle === null)
    return checkUpgrade(
      facts,
      data.identity,
      remains,
      prepare(request, 'copy', 'copying the data'),
    );
  return typeof obstacle === 'string' ? ignore(request, obstacle) : obstacle;
}

function prepare(request: RecoveryRequest, step: 'adopt' | 'move' | 'copy', text: string): Plan {
  const reason = `\`conclavectl recover ${request.action}\` was run; ${text}`;
  return { type: 'prepare', request, step, reason };
}

function ignore(request: RecoveryRequest, why: string): Plan {
  const reason = `ignoring \`conclavectl recover ${request.action}\`, because ${why}`;
  const advice = 'if the recovery is still needed, run the command again and restart the member';
  return {
    type: 'prepare',
    request,
    step: 'drop',
    reason,
    warnings: [{ message: reason, advice }],
  };
}

/** Returns the flags that `request` stands for. They replace any recovery flags in the configuration. */
export function withRequest(flags: StartFlags, request: RecoveryRequest): StartFlags {
  const { action, revisionGap, skipEntry, point, members } = request;
  const isRejoin = action === 'rejoin';
  const self = { name: flags.name, peerURLs: flags.advertisePeerURLs };
  return {
    ...flags,
    request,
    revisionGap,
    skipEntry,
    force: action === 'continue',
    onlyJoins: isRejoin,
    restore: point && { url: '', isBackupUrl: true, hasTarget: false, options: point.label },
    // The list of the first start may be outdated. Automatic joining adds `members` to its contacts.
    initialCluster: isRejoin && !flags.autoJoin ? [self, ...members] : flags.initialCluster,
  };
}
