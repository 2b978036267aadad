/**
 * Applies one committed request. The result depends only on the state and the entry.
 *
 * Alarms are checked first and permissions second, and a request must pass both. CORRUPT blocks
 * every change to keys or leases. NOSPACE blocks changes that could add data. When a lease is
 * revoked or expires, its keys are deleted in one revision.
 */
import {
  EMPTY_BYTES,
  type ByteString,
  type Probe,
  type Revision,
  assert,
  unreachable,
} from '@conclave/base';
import type { WriteOutcome, WriteRequest } from '@conclave/mvcc';
import {
  AlarmAction,
  type AlarmMember,
  type AlarmRequest,
  AlarmResponse,
  AlarmType,
  AuthenticateResponse,
  type ClusterMemberAttrSetRequest,
  type Entry,
  type FeatureSet,
  type ImportRequest,
  ImportResponse,
  type InternalAuthenticateRequest,
  type LeaseCheckpointRequest,
  type LeaseExpire,
  type LeaseGrantRequest,
  LeaseGrantResponse,
  type QuotaSetRequest,
  QuotaSetResponse,
  QuotaViolation,
  type RecoveryStart,
  type RequestHeader,
  type TimelineStart,
  type V2Request,
} from '@conclave/wire';
import { AuthApplier } from './auth-applier.js';
import type { AuthCommand, Command } from './command.js';
import type { StateComponents } from '../components.js';
import type { DecodedEntry } from './decoded-entry.js';
import { Feature } from '../features.js';
import { timeOfBound } from '../recovery.js';
import type { Alarm, ApplyErrorCode, ApplyResult, ApplyEffects } from '../types.js';

const VERSION = /^\d+\.\d+\.\d+$/;

export interface ApplierPorts {
  readonly probe: Probe;
  readonly setClusterVersion: (version: string) => void;
  /** The highest feature number that this build supports. */
  readonly featureSupported: number;
  /** The cluster's feature number. */
  readonly feature: () => number;
  readonly raiseFeature: (feature: number) => void;
}

export class Applier {
  readonly #parts: StateComponents;
  readonly #ports: ApplierPorts;
  readonly #auth: AuthApplier;
  readonly #leaseExists: (id: bigint) => boolean;

  constructor(parts: StateComponents, ports: ApplierPorts) {
    this.#parts = parts;
    this.#ports = ports;
    this.#auth = new AuthApplier(parts);
    this.#leaseExists = (id) => parts.leases.exists(id);
  }

  /** Returns the write that must be staged before `apply`, or null if the entry changes no keys. */
  writeOf({ command, header }: DecodedEntry, entry: Entry): WriteRequest | null {
    let write: WriteRequest | null = null;
    if (command.type === 'write') write = command.write;
    else if (command.type === 'lease-revoke') write = this.#keysOf([command.request.ID]);
    else if (command.type === 'lease-expire' && command.request.term === entry.term) {
      write = this.#keysOf(command.request.leaseID);
    }
    return write !== null && this.#check(command, header) === null ? write : null;
  }

  /**
   * Returns the outcome of a write that its session has already applied. The permissions are checked
   * again, because the response is read for the request in this entry.
   */
  repeatedOutcome(
    { command, header }: DecodedEntry,
    revision: Revision,
    choices: readonly number[],
  ): WriteOutcome | null {
    if (command.type !== 'write' || this.#auth.check(command, header) !== null) return null;
    return { request: command.write, revision, choices };
  }

  apply(
    { command, header }: DecodedEntry,
    entry: Entry,
    nowMs: number,
    effects: ApplyEffects,
  ): ApplyResult {
    // An unknown entry gets no permission check, so this check comes first.
    if (this.#precedesFeature(command)) return this.#fail('unknown-request');
    // A staged write has passed these checks in `writeOf`.
    const rejection = this.#parts.store.isStaging ? null : this.#check(command, header);
    if (rejection !== null) return this.#fail(rejection);
    switch (command.type) {
      case 'write':
        return this.#commit(effects);
      case 'compaction':
        return this.#compact(command.request.revision, effects);
      case 'lease-grant':
        return this.#grant(command.request, entry, nowMs);
      case 'lease-revoke':
        if (!this.#leaseExists(command.request.ID)) return this.#fail('lease-not-found');
        return this.#revoke([command.request.ID], effects);
      case 'lease-expire':
        return this.#expire(command.request, entry, effects);
      case 'lease-checkpoint':
        return this.#checkpoint(command.request, entry);
      case 'alarm':
        return this.#alarm(command.request);
      case 'cluster-version':
        return this.#clusterVersion(command.request.ver);
      case 'publish':
        return this.#publish(command.request, entry);
      case 'member-update': {
        const { memberID, peerUrls } = command.request;
        return this.#from(this.#parts.membership.updatePeerUrls(memberID, peerUrls));
      }
      case 'session-open':
        if (command.request.session === 0n) return this.#fail('session-unknown');
        this.#parts.sessions.open(command.request.session, entry.index);
        return this.#ok();
      case 'session-close':
        this.#parts.sessions.close(command.request.session);
        return this.#ok();
      case 'feature':
        return this.#setFeature(command.request, entry);
      case 'auth':
        return this.#changeAuth(command);
      case 'import':
        return this.#import(command.request, nowMs, effects);
      case 'authenticate':
        return this.#authenticate(command.request, header, entry, nowMs);
      case 'v2':
        return this.#changeV2(command.request);
      case 'quota-set':
        return this.#setQuota(command.request);
      case 'quota-remove':
        return this.#from(this.#parts.quotas.remove(command.request.prefix));
      case 'revoke-certificates':
        return this.#from(this.#parts.revoked.add(command.request));
      case 'timeline-start':
        return this.#startTimeline(command.request, entry);
      case 'recovery-start':
        return this.#startRecovery(command.request, entry);
      case 'gap-cross':
        this.#parts.store.crossGap();
        return this.#ok();
      case 'unknown':
        return this.#fail('unknown-request');
      default:
        return unreachable(command);
    }
  }

  /**
   * Returns the feature number that this entry would enable if this build does not support it, or
   * null. In that case, neither this entry nor any later one may be applied.
   */
  unsupportedFeature(command: Command): number | null {
    if (command.type !== 'feature') return null;
    const { feature } = command.request;
    return feature > this.#ports.featureSupported && this.#mayRaise(feature) ? feature : null;
  }

  #check(command: Command, header: RequestHeader): ApplyErrorCode | null {
    if (this.#parts.recovery.blocks(command)) return 'recovering';
    const rejection = this.#checkAlarms(command) ?? this.#auth.check(command, header);
    return rejection ?? (this.#parts.importer.blocks(command) ? 'importing' : null);
  }

  /** Returns the error of an alarm that blocks this request, or null. */
  #checkAlarms(command: Command): ApplyErrorCode | null {
    const { alarms } = this.#parts;
    if (alarms.list.length === 0) return null;
    switch (command.type) {
      case 'write':
      case 'compaction':
      case 'lease-grant':
      case 'lease-revoke':
      case 'lease-expire':
      case 'import':
      case 'v2':
        break;
      default:
        return null;
    }
    if (alarms.has(AlarmType.CORRUPT)) return 'corrupt';
    const adds =
      command.type === 'lease-grant' ||
      (command.type === 'write' && command.puts) ||
      (command.type === 'import' && command.request.versions.length > 0) ||
      (command.type === 'v2' && ['PUT', 'POST'].includes(command.request.method));
    return adds && alarms.has(AlarmType.NOSPACE) ? 'no-space' : null;
  }

  #commit(effects: ApplyEffects): ApplyResult {
    const { store } = this.#parts;
    const result = store.commit();
    if (!result.ok) {
      if (result.code !== 'quota-exceeded') return this.#fail(result.code);
      const violation = QuotaViolation.encode(result.violation);
      return { ok: false, code: result.code, revision: store.revision, violation };
    }
    const { revision, body, outcome, events, large } = result;
    effects.events = events;
    effects.large = large;
    return body === null ? { ok: true, revision, body, outcome } : { ok: true, revision, body };
  }

  #compact(revision: number, effects: ApplyEffects): ApplyResult {
    const result = this.#parts.store.compact(revision);
    if (!result.ok) return this.#fail(result.code);
    effects.compacted = revision;
    return this.#ok();
  }

  #grant(request: LeaseGrantRequest, entry: Entry, nowMs: number): ApplyResult {
    const { leases, leaseRows } = this.#parts;
    const index = this.#checkpointsInUse() ? entry.index : 0;
    const result = leases.grant(request.ID, request.TTL, nowMs, index);
    if (!result.ok) return this.#fail(result.code);
    leaseRows.changed(request.ID);
    this.#ports.probe.count('etcd_debugging_lease_granted_total');
    this.#ports.probe.observe('etcd_debugging_lease_ttl_total', result.ttl);
    const response = LeaseGrantResponse.create({ ID: request.ID, TTL: result.ttl });
    return this.#ok(LeaseGrantResponse.encode(response));
  }

  /**
   * Revokes leases that the leader found expired. The entry is valid only in the term in which it
   * was proposed, so that a deposed leader cannot expire leases that were renewed elsewhere.
   */
  #expire(request: LeaseExpire, entry: Entry, effects: ApplyEffects): ApplyResult {
    if (request.term !== entry.term) return this.#ok();
    const present = new Set(request.leaseID.filter(this.#leaseExists));
    if (present.size === 0) return this.#ok();
    this.#ports.probe.count('etcd_debugging_server_lease_expired_total', present.size);
    return this.#revoke([...present], effects);
  }

  /** Applies lease checkpoints and resets. Like an expiry, it is valid only in its own term. */
  #checkpoint(request: LeaseCheckpointRequest, entry: Entry): ApplyResult {
    if (!this.#checkpointsInUse()) return this.#fail('unknown-request');
    if (request.term !== entry.term) return this.#ok();
    const { leases, leaseRows } = this.#parts;
    const measuredIndex = Math.min(request.index, entry.index);
    for (const { ID, remainingTTL } of request.checkpoints) {
      if (!leases.checkpoint(ID, remainingTTL, measuredIndex, entry.index)) continue;
      leaseRows.changed(ID);
    }
    return this.#ok();
  }

  #checkpointsInUse(): boolean {
    return this.#ports.feature() >= Feature.LEASE_CHECKPOINT;
  }

  /**
   * Rechecks support against the replicated membership, because a member may have joined or been
   * downgraded since the leader proposed the entry.
   */
  #setFeature({ feature, report }: FeatureSet, entry: Entry): ApplyResult {
    if (report !== null) this.#parts.upgrade.record(report);
    if (!this.#mayRaise(feature)) return this.#fail('feature-not-supported');
    assert(feature <= this.#ports.featureSupported, 'the feature is supported here');
    const from = this.#ports.feature();
    if (feature > from) {
      const text = 'updated cluster feature number';
      this.#ports.probe.log('info', text, { from, to: feature });
      this.#ports.raiseFeature(feature);
      this.#parts.upgrade.featureRaised();
      if (from < Feature.V2 && feature >= Feature.V2) this.#beginV2();
      // A recovery before the finalization could not do this.
      if (feature >= Feature.TERM_GAP) this.#parts.recovery.skipTerms(entry.term);
    }
    return this.#ok();
  }

  /** Starts at the index of a new etcd cluster: two changes per member, and one for the version. */
  #beginV2(): void {
    const { v2, membership } = this.#parts;
    v2.skipTo(2 * membership.members.length + 1);
  }

  #changeV2(request: V2Request): ApplyResult {
    if (this.#ports.feature() < Feature.V2) return this.#fail('unknown-request');
    const body = this.#parts.v2.apply(request);
    return body === null ? this.#fail('unknown-request') : this.#ok(body);
  }

  /** Leaving members count too, because one would stop while its vote may still be needed. */
  #mayRaise(feature: number): boolean {
    const { members, leaving } = this.#parts.membership;
    return [...members, ...leaving].every(
      (member) => member.isStandby || member.feature >= feature,
    );
  }

  #revoke(ids: readonly bigint[], effects: ApplyEffects): ApplyResult {
    const { store, leases, leaseRows } = this.#parts;
    if (store.isStaging) assert(this.#commit(effects).ok, 'keys of a lease can be deleted');
    for (const id of ids) {
      assert(leases.revoke(id)?.length === 0, 'the revoked lease exists, and its keys are deleted');
      leaseRows.changed(id);
    }
    this.#ports.probe.count('etcd_debugging_lease_revoked_total', ids.length);
    return this.#ok();
  }

  /** Returns the deletion of the keys attached to these leases, or null if there are none. */
  #keysOf(ids: readonly bigint[]): WriteRequest | null {
    const keys: ByteString[] = [];
    for (const id of new Set(ids)) {
      for (const key of this.#parts.leases.attached(id)) keys.push(key);
    }
    return keys.length === 0 ? null : { type: 'delete-keys', keys };
  }

  #alarm(request: AlarmRequest): ApplyResult {
    const { alarms, membership } = this.#parts;
    const { memberID, alarm } = request;
    let affected: readonly (Alarm | null)[] = [];
    if (request.action === AlarmAction.GET) affected = alarms.ofType(alarm);
    else if (request.action === AlarmAction.ACTIVATE) {
      affected = [alarms.activate(memberID, alarm, membership.get(memberID) !== null)];
    } else if (request.action === AlarmAction.DEACTIVATE) {
      affected = [alarms.deactivate(memberID, alarm)];
    }
    const listed: AlarmMember[] = [];
    for (const one of affected) {
      if (one !== null) listed.push({ memberID: one.memberId, alarm: one.alarm });
    }
    return this.#ok(AlarmResponse.encode(AlarmResponse.create({ alarms: listed })));
  }

  /** Below the feature number, the entry is unknown. */
  #changeAuth(command: AuthCommand): ApplyResult {
    if (this.#ports.feature() < Feature.AUTH) return this.#fail('unknown-request');
    return this.#from(this.#auth.change(command));
  }

  #authenticate(
    request: InternalAuthenticateRequest,
    header: RequestHeader,
    entry: Entry,
    nowMs: number,
  ): ApplyResult {
    if (this.#ports.feature() < Feature.AUTH) return this.#fail('unknown-request');
    const known = this.#auth.authenticate(request, header, entry.index, nowMs);
    if (typeof known === 'string') return this.#fail(known);
    return this.#ok(AuthenticateResponse.encode(AuthenticateResponse.create(known)));
  }

  #import(request: ImportRequest, nowMs: number, effects: ApplyEffects): ApplyResult {
    if (this.#ports.feature() < Feature.IMPORT) return this.#fail('unknown-request');
    const { importer, store } = this.#parts;
    const code = importer.apply(request, nowMs, effects);
    if (code !== null) return this.#fail(code);
    const { revision, compactRevision } = store;
    const copying = importer.phase === 'copying';
    const state = { id: importer.id, copying, revision, compactRevision };
    return this.#ok(ImportResponse.encode(ImportResponse.create(state)));
  }

  #precedesFeature({ type }: Command): boolean {
    if (type === 'revoke-certificates') return this.#ports.feature() < Feature.REVOCATIONS;
    if (type !== 'quota-set' && type !== 'quota-remove') return false;
    return this.#ports.feature() < Feature.ISOLATION;
  }

  #setQuota(request: QuotaSetRequest): ApplyResult {
    const limits = this.#parts.quotas.set(request);
    if (typeof limits === 'string') return this.#fail(limits);
    return this.#ok(QuotaSetResponse.encode({ header: null, limits }));
  }

  #startTimeline(request: TimelineStart, entry: Entry): ApplyResult {
    if (this.#ports.feature() < Feature.ARCHIVE) return this.#fail('unknown-request');
    this.#parts.archive.start(request, entry.index);
    return this.#ok();
  }

  #startRecovery(request: RecoveryStart, entry: Entry): ApplyResult {
    const { recovery, clientSessions } = this.#parts;
    if (this.#ports.feature() < Feature.REVISION_GAP) return this.#fail('unknown-request');
    const hasAllFields = this.#ports.feature() >= Feature.TERM_GAP;
    recovery.start(request);
    if (hasAllFields) recovery.addMissingStandbys(request.removedStandbys);
    if (hasAllFields && request.revisionBound > 0) {
      clientSessions.recoverAt(timeOfBound(request.revisionBound));
      this.#completeRecovery(request.revisionBound, entry);
    } else clientSessions.recover();
    return this.#ok();
  }

  #completeRecovery(bound: Revision, { term }: Entry): void {
    const { recovery, importer } = this.#parts;
    recovery.complete(bound, importer.phase !== 'none', this.#ports.probe);
    if (this.#ports.feature() >= Feature.TERM_GAP) recovery.skipTerms(term);
  }

  #clusterVersion(version: string): ApplyResult {
    if (!VERSION.test(version)) return this.#fail('unknown-request');
    this.#ports.setClusterVersion(version);
    return this.#ok();
  }

  #publish(request: ClusterMemberAttrSetRequest, entry: Entry): ApplyResult {
    const { memberID, memberAttributes, incarnation, feature } = request;
    const name = memberAttributes?.name ?? '';
    const urls = memberAttributes?.clientUrls ?? [];
    const { membership, recovery } = this.#parts;
    this.#completeRecovery(request.revisionBound, entry);
    const before = membership.get(memberID);
    const isStandby = request.standby && this.#ports.feature() >= Feature.STANDBY;
    const code = membership.publish(memberID, name, urls, incarnation, feature, isStandby);
    if (before !== null && code === null) this.#parts.upgrade.memberStarted(before, feature);
    if (membership.get(memberID)?.isStandby && !before?.isStandby) recovery.addMissingStandbys(-1);
    return this.#from(code);
  }

  #from(code: ApplyErrorCode | null): ApplyResult {
    return code === null ? this.#ok() : this.#fail(code);
  }

  #ok(body: Uint8Array = EMPTY_BYTES): ApplyResult {
    return { ok: true, revision: this.#parts.store.revision, body };
  }

  #fail(code: ApplyErrorCode): ApplyResult {
    return { ok: false, code, revision: this.#parts.store.revision };
  }
}
