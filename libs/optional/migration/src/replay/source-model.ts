/**
 * Decides whether the source etcd rejected a committed entry because of permissions or alarms.
 *
 * The WAL holds requests, not their results, and the data directory does not record the patch release or
 * when etcd was restarted. The model therefore keeps one candidate for every possibility. An entry's
 * outcome is certain only if all candidates agree.
 */
import type { AuthErrorCode, AuthStore, Caller, KeysOfLease } from '@conclave/auth';
import { type ByteString, toByteString } from '@conclave/base';
import { keyRangeOf } from '@conclave/mvcc';
import type { ApplyErrorCode, Command } from '@conclave/statemachine';
import {
  AlarmAction,
  type AlarmMember,
  type AlarmRequest,
  AlarmType,
  type DeleteRangeRequest,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from '@conclave/wire';
import {
  type ApplyRules,
  type EtcdRelease,
  distinctReleases,
  formatRelease,
  hasKnownRules,
  isSameMinor,
  rulesOf,
} from '../etcd-files/etcd-release.js';

export type Outcome =
  | { readonly type: 'accepted' }
  | { readonly type: 'rejected'; readonly code: ApplyErrorCode }
  | { readonly type: 'uncertain'; readonly reason: string; readonly dependsOnPatch: boolean };

interface Candidate {
  /** The first release with these rules. */
  readonly release: EtcdRelease;
  readonly rules: ApplyRules;
  /** The alarm types that this etcd enforces. */
  enforced: readonly number[];
  checksAuth: boolean;
}

export interface SourceState {
  readonly auth: AuthStore;
  readonly keysOf: KeysOfLease;
  /** The active alarms in the database. */
  readonly alarms: readonly AlarmMember[];
  readonly clusterVersion: EtcdRelease | null;
  readonly isSingleMember: boolean;
}

const ENFORCEABLE: readonly number[] = [AlarmType.NOSPACE, AlarmType.CORRUPT];

export class SourceModel {
  readonly #state: SourceState;
  #alarms: readonly AlarmMember[];
  #clusterVersion: EtcdRelease | null;
  #release: EtcdRelease | null = null;
  #candidates: readonly Candidate[];
  #hasReplayedAuthChange = false;

  constructor(state: SourceState) {
    this.#state = state;
    this.#alarms = state.alarms;
    this.#clusterVersion = state.clusterVersion;
    this.#candidates = this.#allCandidates();
  }

  get clusterVersion(): EtcdRelease | null {
    return this.#clusterVersion;
  }

  setClusterVersion(version: EtcdRelease | null): void {
    const old = this.#clusterVersion;
    if (version === null || (old !== null && isSameMinor(old, version))) return;
    this.#clusterVersion = version;
    this.#candidates = this.#allCandidates();
    if (this.#release !== null) this.setRelease(this.#release);
  }

  /** Applies to the entries whose cluster version has the same minor version as `release`. */
  setRelease(release: EtcdRelease): void {
    this.#release = release;
    if (!hasKnownRules(release) || !isSameMinor(release, this.#clusterVersion ?? release)) return;
    const match = this.#candidates.findLast(
      (c) => isSameMinor(c.release, release) && c.release.patch <= release.patch,
    );
    this.#candidates = this.#candidates.filter((c) => c.release === match?.release);
  }

  /**
   * Whether an invalid range operation may have failed a transaction on the member that proposed it, while
   * the other members applied the writes.
   */
  get membersMayDisagreeOnRanges(): boolean {
    const { isSingleMember } = this.#state;
    return !isSingleMember && this.#candidates.some((c) => !c.rules.validatesRangesEverywhere);
  }

  /** Call after a change to users or roles took effect. */
  authChanged(): void {
    this.#hasReplayedAuthChange = true;
  }

  applyAlarm({ action, memberID, alarm }: AlarmRequest): void {
    if (action !== AlarmAction.ACTIVATE && action !== AlarmAction.DEACTIVATE) return;
    const wasActive = this.#activeTypes().includes(alarm);
    this.#alarms = this.#alarms.filter((a) => a.memberID !== memberID || a.alarm !== alarm);
    if (action === AlarmAction.ACTIVATE) this.#alarms = [...this.#alarms, { memberID, alarm }];
    const active = this.#activeTypes();
    const isActive = active.includes(alarm);
    if (isActive === wasActive) return;
    for (const candidate of this.#candidates) {
      const { combinesAlarms, checksAuthUnderAlarm } = candidate.rules;
      const latest = isActive ? [alarm] : [];
      candidate.enforced = combinesAlarms ? active : latest;
      candidate.checksAuth = checksAuthUnderAlarm || !isActive;
    }
  }

  outcome(command: Command, caller: Caller): Outcome {
    const codes = this.#candidates.map((candidate) => this.#rejection(candidate, command, caller));
    const rejecting = this.#candidates.filter((_, i) => codes[i] !== null);
    const code = codes.find((found) => found !== null) ?? null;
    if (code === null) return { type: 'accepted' };
    const version = this.#clusterVersion;
    if (version !== null && !hasKnownRules(version)) {
      return uncertain(`the rules of etcd ${version.major}.${version.minor} are not known`, false);
    }
    const accepting = this.#candidates.find((_, i) => codes[i] === null);
    if (accepting !== undefined) return disagreement(accepting, rejecting, code);
    const mayBeReplayedTwice = rejecting.some((c) => !c.rules.indexesAuthChanges);
    if (code === 'old-auth-revision' && this.#hasReplayedAuthChange && mayBeReplayedTwice) {
      const reason = 'before etcd 3.4.8, the auth revision at this entry cannot be reconstructed';
      return uncertain(reason, true);
    }
    if (this.membersMayDisagreeOnRanges) {
      const writes = withoutRanges(command);
      if (rejecting.some((candidate) => this.#rejection(candidate, writes, caller) === null)) {
        return rangeDisagreement(code);
      }
    }
    return { type: 'rejected', code };
  }

  #rejection(candidate: Candidate, command: Command, caller: Caller): ApplyErrorCode | null {
    const { rules, checksAuth } = candidate;
    const { auth, keysOf } = this.#state;
    return (
      alarmRejection(candidate, command) ??
      (checksAuth ? permissionDenial({ rules, auth, keysOf, caller }, command) : null) ??
      (rules.validatesPermissions && grantsEmptyRange(command) ? 'bad-auth-management' : null)
    );
  }

  #activeTypes(): readonly number[] {
    return ENFORCEABLE.filter((type) => this.#alarms.some(({ alarm }) => alarm === type));
  }

  /** An alarm that is already active may have been raised before or after etcd's last restart. */
  #allCandidates(): readonly Candidate[] {
    const active = this.#activeTypes();
    return distinctReleases(this.#clusterVersion).flatMap((release) => {
      const rules = rulesOf(release);
      const restarted = { release, rules, enforced: active, checksAuth: true };
      if (rules.combinesAlarms) return [restarted];
      const checksAuth = rules.checksAuthUnderAlarm;
      return [
        restarted,
        ...active.map((last) => ({ release, rules, enforced: [last], checksAuth })),
      ];
    });
  }
}

export function describeCode(code: ApplyErrorCode): string {
  return code.replaceAll('-', ' ');
}

export function rangeDisagreement(code: ApplyErrorCode): Outcome {
  return uncertain(
    `a range operation in the transaction fails (${describeCode(code)}), and before etcd 3.7 only the ` +
      'member that proposed the transaction rejects it',
    false,
  );
}

export function uncertain(reason: string, dependsOnPatch: boolean): Outcome {
  return { type: 'uncertain', reason, dependsOnPatch };
}

function disagreement(
  accepting: Candidate,
  rejecting: readonly Candidate[],
  code: ApplyErrorCode,
): Outcome {
  const rejects = `rejects it (${describeCode(code)})`;
  const other = rejecting.find((candidate) => candidate.release !== accepting.release);
  if (other === undefined || rejecting.some((c) => c.release === accepting.release)) {
    const reason = `etcd ${rejects} only if it was restarted after the active alarm was raised`;
    return uncertain(reason, other !== undefined);
  }
  const [yes, no] = [accepting, other].map(({ release }) => formatRelease(release));
  return uncertain(`etcd ${yes} applies it, but etcd ${no} ${rejects}`, true);
}

function alarmRejection({ enforced, rules }: Candidate, command: Command): ApplyErrorCode | null {
  const guarded = ['write', 'compaction', 'lease-grant', 'lease-revoke'];
  if (enforced.length === 0 || !guarded.includes(command.type)) return null;
  if (enforced.includes(AlarmType.CORRUPT)) return 'corrupt';
  if (command.type !== 'write') return command.type === 'lease-grant' ? 'no-space' : null;
  const { write, puts } = command;
  if (write.type !== 'txn' || rules.capsNestedPuts) return puts ? 'no-space' : null;
  const ops = [...write.request.success, ...write.request.failure];
  return ops.some(({ request }) => request?.$case === 'requestPut') ? 'no-space' : null;
}

function grantsEmptyRange(command: Command): boolean {
  if (command.type !== 'auth' || command.change.type !== 'role-grant-permission') return false;
  const { perm } = command.change.request;
  return perm !== null && (perm.key.length === 0 || keyRangeOf(perm.key, perm.rangeEnd) === null);
}

/** A transaction as a member before etcd 3.7 applies it if no local client is waiting for the response. */
function withoutRanges(command: Command): Command {
  if (command.type !== 'write' || command.write.type !== 'txn') return command;
  const isKept = (op: RequestOp): boolean => op.request?.$case !== 'requestRange';
  const { compare, success, failure } = command.write.request;
  const request: TxnRequest = {
    compare,
    success: success.filter(isKept),
    failure: failure.filter(isKept),
  };
  return { ...command, write: { type: 'txn', request } };
}

// The permission checks that one etcd release makes when it applies an entry.
//
// They differ from a Conclave member's: etcd authorizes compactions, alarms and lease grants before it
// proposes them (its own have no user at all), and older releases skip parts of a transaction.

type Denial = AuthErrorCode | null;
type Access = 'read' | 'write';

export interface PermissionContext {
  readonly rules: ApplyRules;
  readonly auth: AuthStore;
  readonly keysOf: KeysOfLease;
  readonly caller: Caller;
}

export function permissionDenial(context: PermissionContext, command: Command): Denial {
  if (!context.auth.enabled) return null;
  if (command.type === 'auth') return context.auth.checkAdmin(context.caller);
  if (command.type === 'lease-revoke') return checkLease(context, command.request.ID);
  if (command.type !== 'write') return null;
  const { write } = command;
  if (write.type === 'put') return checkPut(context, write.request);
  if (write.type === 'delete-range') return checkDelete(context, write.request);
  return write.type === 'txn' ? checkTxn(context, write.request) : null;
}

function checkTxn(context: PermissionContext, txn: TxnRequest): Denial {
  return (
    firstDenial(txn.compare, (compare) => checkRange(context, 'read', compare)) ??
    firstDenial([...txn.success, ...txn.failure], (op) => checkOp(context, op))
  );
}

function checkOp(context: PermissionContext, { request }: RequestOp): Denial {
  switch (request?.$case) {
    case 'requestRange':
      return checkRange(context, 'read', request.requestRange);
    case 'requestPut':
      return context.rules.checksTxnPutOptions
        ? checkPut(context, request.requestPut)
        : checkKey(context, 'write', toByteString(request.requestPut.key));
    case 'requestDeleteRange':
      return checkDelete(context, request.requestDeleteRange);
    case 'requestTxn':
      return context.rules.checksNestedTxns ? checkTxn(context, request.requestTxn) : null;
    default:
      return null;
  }
}

function checkPut(context: PermissionContext, put: PutRequest): Denial {
  const key = toByteString(put.key);
  return (
    checkKey(context, 'write', key) ??
    checkLease(context, put.lease) ??
    (put.prevKv ? checkKey(context, 'read', key) : null)
  );
}

function checkDelete(context: PermissionContext, request: DeleteRangeRequest): Denial {
  return (
    checkRange(context, 'write', request) ??
    (request.prevKv ? checkRange(context, 'read', request) : null)
  );
}

/** A lease without keys needs no permission, and no user. */
function checkLease(context: PermissionContext, lease: bigint): Denial {
  const { rules, auth, caller, keysOf } = context;
  if (rules.exemptsAdminFromLeaseCheck && auth.checkAdmin(caller) === null) return null;
  return firstDenial(keysOf(lease), (key) => checkKey(context, 'write', key));
}

function checkKey({ auth, caller }: PermissionContext, access: Access, key: ByteString): Denial {
  const permissions = auth.callerPermissions(caller);
  if (typeof permissions === 'string') return permissions;
  return permissions[access].has(key) ? null : 'permission-denied';
}

function checkRange(
  context: PermissionContext,
  access: Access,
  { key, rangeEnd }: Pick<DeleteRangeRequest, 'key' | 'rangeEnd'>,
): Denial {
  const range = keyRangeOf(key, rangeEnd);
  // For a range that ends before it starts, etcd checks the start key only.
  if (range === null) return checkKey(context, access, toByteString(key));
  const permissions = context.auth.callerPermissions(context.caller);
  if (typeof permissions === 'string') return permissions;
  return permissions[access].covers(range) ? null : 'permission-denied';
}

function firstDenial<T>(items: Iterable<T>, check: (item: T) => Denial): Denial {
  for (const item of items) {
    const denial = check(item);
    if (denial !== null) return denial;
  }
  return null;
}
