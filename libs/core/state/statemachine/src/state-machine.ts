/**
 * The replicated state machine. It applies committed entries and collects the changed rows into
 * engine batches.
 *
 * Apply is a pure function of the state and the entry. It does not depend on a clock, randomness,
 * local settings or disk usage. `nowMs` affects only lease deadlines, which are not replicated.
 * Local limits, such as the quota, the learner limit and the request size, are either enforced
 * before the proposal or carried in the entry.
 *
 * Checks run in this order: session, CORRUPT alarm, NOSPACE alarm, permissions, store.
 *
 * `prefetch` stages a write, in slices if it is large, and `apply` then only commits it (ADR 18).
 *
 * Invariants: each entry is applied once, in log order. An entry's changes are in the same batch as
 * its index and term. After a configuration change, `confStateChanged` is called before the next
 * entry or batch.
 */
import type { AuthStore, Tokens } from '@conclave/auth';
import {
  EMPTY_BYTES,
  type EngineOp,
  type EngineReader,
  type EngineRow,
  type Index,
  type Probe,
  type Term,
  assert,
  assertEq,
  assertLe,
  decodeUtf8,
  encodeUtf8,
} from '@conclave/base';
import type { Footprint, LoadLimit } from '@conclave/memory';
import type { Lessor } from '@conclave/lease';
import { type KvOptions, type KvPorts, KvStore, type MvccEvent } from '@conclave/mvcc';
import {
  type ConfChange,
  ConfChangeTransition,
  type ConfState,
  type Entry,
  EntryType,
  MemberChange,
  type RequestHeader,
  type Revocations,
  decodeConfChange,
  encodeConfState,
} from '@conclave/wire';
import { Applier } from './apply/applier.js';
import type { ArchiveTimelineView } from './archive-timeline.js';
import { type TimelineView, epochOf } from './timeline.js';
import { type ComponentOptions, StateComponents } from './components.js';
import { FEATURE_MIN, FEATURE_SUPPORTED, Feature, featureTooLow } from './features.js';
import { loadState } from './persistence/load-state.js';
import { type DecodedEntry, decodeEntryRequest, requireDecodable } from './apply/decoded-entry.js';
import { EMPTY_CONF_STATE, MetaKey, STATE_FORMAT, encodeNumbers } from './persistence/rows.js';
import { hashRows } from './persistence/state-hash.js';
import type { QuotaView } from './quotas/quotas.js';
import type {
  Alarm,
  Applied,
  ApplyErrorCode,
  ApplyResult,
  ImportPhase,
  KindFootprint,
  Machine,
  MemberRecord,
  ApplyEffects,
} from './types.js';
import type { UpgradeView } from './upgrade-progress.js';
import { V2IndexOnly, type V2State, V2_UNSUPPORTED } from './v2-state.js';

/** Local settings. They do not affect apply results. */
export interface StateMachineOptions extends ComponentOptions {
  readonly store: Partial<KvOptions>;
  /** Defaults to `FEATURE_SUPPORTED`. Tests change it to simulate another build. */
  readonly featureSupported?: number;
}

export interface StateMachinePorts extends KvPorts {
  readonly probe: Probe;
  /** Without it, the state machine stops at any v2 entry or key. */
  readonly v2?: V2State | undefined;
  readonly loadLimit?: LoadLimit | undefined;
}

/**
 * Transient errors that a session does not store, because the client retries them with the same
 * sequence number.
 */
const RETRIED_ERRORS: ReadonlySet<ApplyErrorCode> = new Set([
  'old-auth-revision',
  'user-empty',
  'importing',
  'recovering',
]);

const NO_HEADER = Object.freeze({ ID: 0n, username: '' });
const NO_EVENTS: readonly MvccEvent[] = Object.freeze([]);

export class StateMachine implements Machine {
  readonly store: KvStore;
  readonly leases: Lessor;
  readonly auth: AuthStore;
  readonly tokens: Tokens;
  readonly v2: V2State;
  readonly quotas: QuotaView;
  readonly upgrade: UpgradeView;
  readonly featureSupported: number;
  readonly #failed: (message: string) => void;
  readonly #loadLimit: LoadLimit | undefined;
  #engine: EngineReader;
  readonly #parts: StateComponents;
  readonly #scheduler: KvPorts['scheduler'];
  readonly #applier: Applier;
  #appliedIndex: Index = 0;
  #appliedTerm: Term = 0;
  #confState: ConfState = EMPTY_CONF_STATE;
  #clusterVersion = '';
  #feature = 0;
  /** True if state outside the store has changed since the last batch. */
  #dirty = false;
  #confStateDirty = false;
  #batchInFlight = false;
  #confChangePending = false;
  #loaded = false;
  /** The last prefetched entry, cached so that `apply` does not decode it again. */
  #decoded: DecodedEntry | null = null;

  constructor(options: StateMachineOptions, ports: StateMachinePorts) {
    this.#engine = ports.engine;
    this.#loadLimit = ports.loadLimit;
    this.featureSupported = options.featureSupported ?? FEATURE_SUPPORTED;
    this.#failed = ports.failed ?? throwFailure;
    this.store = new KvStore(options.store, ports);
    const features = { feature: () => this.#feature, featureSupported: this.featureSupported };
    this.#scheduler = ports.scheduler;
    this.v2 = ports.v2 ?? new V2IndexOnly();
    this.#parts = new StateComponents(this.store, this.v2, options, features);
    this.leases = this.#parts.leases;
    this.auth = this.#parts.auth;
    this.tokens = this.#parts.tokens;
    this.quotas = this.#parts.quotas;
    this.upgrade = this.#parts.upgrade;
    this.#applier = new Applier(this.#parts, {
      probe: ports.probe,
      setClusterVersion: (version) => void (this.#clusterVersion = version),
      ...features,
      raiseFeature: (feature) => this.#useFeature(Math.max(this.#feature, feature)),
    });
  }

  get appliedIndex(): Index {
    return this.#appliedIndex;
  }

  get appliedTerm(): Term {
    return this.#appliedTerm;
  }

  get confState(): ConfState {
    return this.#confState;
  }

  get members(): readonly MemberRecord[] {
    return this.#parts.membership.members;
  }

  get leaving(): readonly MemberRecord[] {
    return this.#parts.membership.leaving;
  }

  isRemoved(id: bigint): boolean {
    return this.#parts.membership.isRemoved(id);
  }

  get alarms(): readonly Alarm[] {
    return this.#parts.alarms.list;
  }

  get revocations(): Revocations {
    return this.#parts.revoked.list;
  }

  get archive(): ArchiveTimelineView {
    return this.#parts.archive.view;
  }

  get timeline(): TimelineView {
    return this.#parts.timeline;
  }

  get writeIdHorizonMs(): number {
    return this.#parts.clientSessions.horizonMs;
  }

  get termOffset(): number {
    return this.#parts.recovery.termOffset;
  }

  get missingStandbys(): number {
    return this.#parts.recovery.missingStandbys;
  }

  get recoveryStamp(): number | null {
    return this.#feature >= Feature.REVISION_GAP ? this.#parts.recovery.stamp : null;
  }

  get featureMin(): number {
    return Math.min(FEATURE_MIN, this.featureSupported);
  }

  get feature(): number {
    return this.#feature;
  }

  get importPhase(): ImportPhase {
    return this.#parts.importer.phase;
  }

  get importId(): string {
    return this.#parts.importer.id;
  }

  get clusterVersion(): string {
    return this.#clusterVersion;
  }

  get footprint(): Footprint {
    return this.#parts.footprint;
  }

  get boundedFootprint(): Footprint {
    return this.#parts.boundedFootprint;
  }

  get footprints(): readonly KindFootprint[] {
    return this.#parts.footprints;
  }

  get overlayBytes(): number {
    return this.store.overlayBytes;
  }

  /**
   * Loads the state, except values, from the engine. Call it first, and again after `attach`. If
   * `done` receives a failure, the member must not start.
   */
  load(done: (failure: string | null) => void): void {
    assert(!this.#loaded, 'a state is loaded once');

    loadState(
      this.#engine,
      this.#parts,
      this.featureSupported,
      this.#loadLimit,
      (failure, meta) => {
        if (failure !== null || meta === null)
          return done(failure ?? 'state: cannot read metadata');
        this.#appliedIndex = meta.index;
        this.#appliedTerm = meta.term;
        this.#confState = meta.confState;
        this.#clusterVersion = decodeUtf8(meta.clusterVersion);
        this.#useFeature(meta.feature);
        this.#loaded = true;
        done(null);
      },
    );
  }

  /** Discards all state and switches engines after a snapshot install. Call `load` next. */
  attach(engine: EngineReader): void {
    this.#engine = engine;
    this.store.reset();
    this.store.attach(engine);
    this.#parts.reset();
    this.#appliedIndex = 0;
    this.#appliedTerm = 0;
    this.#confState = EMPTY_CONF_STATE;
    this.#clusterVersion = '';
    this.#useFeature(0);
    this.#dirty = false;
    this.#confStateDirty = false;
    this.#batchInFlight = false;
    this.#confChangePending = false;
    this.#loaded = false;
    this.#decoded = null;
  }

  prefetch(entry: Entry, ready: () => void): boolean {
    assert(this.#loaded, 'prefetch: the state is loaded');
    if (this.store.isStaging) return this.store.continueStaging(ready);
    if (entry.type !== EntryType.NORMAL || entry.data.length === 0) return true;
    const decoded = this.#decode(entry);
    const { command, header } = decoded;
    const unsupported = this.#applier.unsupportedFeature(command);
    if (unsupported !== null) {
      this.#failed(featureTooLow(unsupported, this.featureSupported));
      return false;
    }
    if (command.type === 'v2' && this.v2 instanceof V2IndexOnly) {
      this.#failed(V2_UNSUPPORTED);
      return false;
    }
    if (command.type === 'import') return this.#parts.importer.prefetch(command.request, ready);
    if (header.session !== 0n && !this.#parts.sessionsOf(header).isNew(header)) return true;
    if (command.type === 'v2' && !this.v2.prepare(command.request)) {
      this.#scheduler.yieldTo(ready);
      return false;
    }
    const write = this.#applier.writeOf(decoded, entry);
    if (write === null) return true;
    this.store.stage(write, this.leases);
    return this.store.continueStaging(ready);
  }

  readAhead(entry: Entry): boolean {
    if (entry.type !== EntryType.NORMAL || entry.data.length === 0) return true;
    try {
      const { command } = decodeEntryRequest(entry);
      return command.type !== 'write' || this.store.readAhead(command.write);
    } catch {
      // A bad entry must fail in its turn, after all earlier ones are applied.
      return false;
    }
  }

  apply(entry: Entry, nowMs: number): Applied {
    assert(this.#loaded, 'apply: the state is loaded');
    assert(!this.#confChangePending, 'apply: no configuration change is pending');
    assertEq(entry.index, this.#appliedIndex + 1, 'apply: the next entry');
    assertLe(this.#appliedTerm, entry.term, 'apply: terms do not decrease');
    this.#appliedIndex = entry.index;
    this.#appliedTerm = entry.term;
    this.#dirty = true;
    if (entry.type === EntryType.CONF_CHANGE) return this.#applyConfChange(entry);
    const effects: ApplyEffects = noEffects();
    const epoch = epochOf(entry);
    if (epoch !== null) this.#parts.timeline.start(epoch);
    if (epoch !== null || entry.data.length === 0) {
      return this.#applied(NO_HEADER, '', this.#done(), effects, null);
    }
    const decoded = this.#decode(entry);
    this.#decoded = null;
    const gap = this.store.gaps.next(this.store.revision);
    const result = this.#applyOnce(decoded, entry, nowMs, effects);
    if (gap !== null && this.store.revision >= gap.end) effects.crossedGap = gap.end;
    assert(!this.store.isStaging, 'apply: a staged write is committed');
    const { header, operation, command } = decoded;
    const write = command.type === 'write' ? command.write : null;
    const txn = write?.type === 'txn' ? write.request : null;
    return this.#applied(header, operation, result, effects, null, txn);
  }

  confStateChanged(confState: ConfState): void {
    this.#confState = confState;
    this.#confStateDirty = true;
    this.#dirty = true;
    this.#confChangePending = false;
  }

  takeBatch(): { readonly ops: readonly EngineOp[]; readonly appliedIndex: Index } {
    assert(!this.#batchInFlight, 'one batch in flight');
    assert(!this.#confChangePending, 'no configuration change is pending');
    const ops: EngineOp[] = [...this.store.takeOps()];
    if (this.#dirty) {
      this.#parts.takeOps(ops);
      for (const row of this.#metaRows(this.#confStateDirty)) ops.push({ type: 'put', ...row });
      this.#confStateDirty = false;
      this.#dirty = false;
    }
    this.#batchInFlight = ops.length > 0;
    if (!this.#batchInFlight) this.store.opsDone();
    return { ops, appliedIndex: this.#appliedIndex };
  }

  batchDone(): void {
    assert(this.#batchInFlight, 'a batch was in flight');
    this.#batchInFlight = false;
    this.store.opsDone();
  }

  /**
   * Hashes the whole replicated state: this package's rows, and the store's HashKV and revisions.
   * The hash is equal on members that applied the same entries, unless one was short of memory and
   * has dropped v2 events.
   *
   * It requests HashKV at revision 0, because at an explicit revision the store may return a hash
   * cached by a local compaction, which is not replicated state.
   */
  stateHash(done: (hash: string) => void): void {
    const { revision, compactRevision } = this.store;
    const rows = hashRows([...this.#metaRows(true), ...this.#parts.rows()]);
    this.store.hashKv(0, (result) => {
      const kv = result.ok ? result.hash.toString(16) : result.code;
      done(`${rows.toString(16)}-${kv}-${revision}-${compactRevision}`);
    });
  }

  #useFeature(feature: number): void {
    this.#feature = feature;
    this.store.etcd37Responses = feature >= Feature.ETCD_3_7;
  }

  #decode(entry: Entry): DecodedEntry {
    if (this.#decoded?.entry !== entry) this.#decoded = decodeEntryRequest(entry);
    return this.#decoded as DecodedEntry;
  }

  /** Applies the entry unless its session reports a duplicate or rejects it. */
  #applyOnce(
    decoded: DecodedEntry,
    entry: Entry,
    nowMs: number,
    effects: ApplyEffects,
  ): ApplyResult {
    const { header } = decoded;
    const { revision } = this.store;
    if (header.session === 0n) return this.#applier.apply(decoded, entry, nowMs, effects);
    const sessions = this.#parts.sessionsOf(header);
    const admission = sessions.admit(header, entry.index);
    if (admission.type === 'duplicate') {
      const { result, choices } = admission;
      const outcome = choices && this.#applier.repeatedOutcome(decoded, result.revision, choices);
      return outcome ? { ok: true, revision: result.revision, body: null, outcome } : result;
    }
    if (admission.type === 'rejected') return { ok: false, code: admission.code, revision };
    const result = this.#applier.apply(decoded, entry, nowMs, effects);
    if (result.ok || !RETRIED_ERRORS.has(result.code)) sessions.record(header, entry.index, result);
    return result;
  }

  #applyConfChange(entry: Entry): Applied {
    const effects: ApplyEffects = noEffects();
    const change = requireDecodable(entry, () => decodeConfChange(entry.data));
    const decoded = requireDecodable(entry, () => MemberChange.decode(change.context));
    const leaving = decoded.leaving && this.#feature >= Feature.JOINT_REMOVAL;
    const context = leaving === decoded.leaving ? decoded : { ...decoded, leaving };
    const header = { ID: context.requestID, username: '' };
    const code = this.#parts.membership.change(change, context);
    if (code !== null) {
      const rejection: ApplyResult = { ok: false, code, revision: this.store.revision };
      return this.#applied(header, '', rejection, effects, { change: null });
    }
    if (change.transition === ConfChangeTransition.SOLE) this.#parts.archive.close();
    this.#confChangePending = true;
    return this.#applied(header, '', this.#done(), effects, { change });
  }

  #applied(
    { ID: requestId, username }: Pick<RequestHeader, 'ID' | 'username'>,
    operation: string,
    result: ApplyResult,
    effects: ApplyEffects,
    confChange: { readonly change: ConfChange | null } | null,
    txn: Applied['txn'] = null,
  ): Applied {
    return {
      index: this.#appliedIndex,
      requestId,
      username,
      result,
      operation,
      txn,
      revision: this.store.revision,
      events: effects.events,
      large: effects.large,
      compacted: effects.compacted,
      crossedGap: effects.crossedGap,
      restored: effects.restored,
      confChange,
    };
  }

  #done(): ApplyResult {
    return { ok: true, revision: this.store.revision, body: EMPTY_BYTES };
  }

  #metaRows(withConfState: boolean): EngineRow[] {
    return [
      { key: MetaKey.FORMAT, value: encodeNumbers(STATE_FORMAT) },
      { key: MetaKey.APPLIED, value: encodeNumbers(this.#appliedIndex, this.#appliedTerm) },
      ...(withConfState
        ? [{ key: MetaKey.CONF_STATE, value: encodeConfState(this.#confState) }]
        : []),
      { key: MetaKey.CLUSTER_VERSION, value: encodeUtf8(this.#clusterVersion) },
      { key: MetaKey.FEATURE, value: encodeNumbers(this.#feature) },
    ];
  }
}

function noEffects(): ApplyEffects {
  return { events: NO_EVENTS, large: null, compacted: null, crossedGap: null, restored: false };
}

function throwFailure(message: string): never {
  throw new Error(message);
}
