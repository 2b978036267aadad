/**
 * A single-member replica without Raft. The real state machine applies each proposal
 * asynchronously, and events go to the real watch implementation. Tests set what a cluster would
 * decide.
 */
import { type Channel, NO_PROBE, Random, type Revision, assert } from '@conclave/base';
import {
  type Cancel,
  type GroupCancel,
  type GroupDone,
  NO_ORIGIN,
  type RequestOrigin,
  type Proposal,
  type ProposalResult,
  type ReplicaErrorCode,
  type ReplicaView,
  LatencyRecorder,
} from '@conclave/replica';
import { RevisionMetadata } from '@conclave/insight';
import { StateMachine } from '@conclave/statemachine';
import { MemoryEngine, TaskQueue, VirtualClock } from '@conclave/testkit';
import { V2Keys } from '@conclave/v2-service';
import { WatchDispatcher, publishEntry } from '@conclave/watch';
import {
  ClusterMemberAttrSetRequest,
  type ConfChange,
  ConfChangeType,
  type Entry,
  EntryType,
  FeatureSet,
  MemberChange,
  RequestField,
  encodeConfChange,
  encodeInternalRaftRequest,
} from '@conclave/wire';

export const MEMBER_ID = 10n;
export const CLUSTER_ID = 77n;
/** The wall-clock time at which the cluster was bootstrapped. */
export const BOOTSTRAP_MS = 1_700_000_000_000;

/** The fake applies each write at once, so none may need a second slice. */
const WRITE_SLICE_KEYS = 1_000_000;

export class FakeReplica implements ReplicaView {
  timeline: ReplicaView['timeline'] = {
    epochs: [],
    committed: { index: 0, term: 0, id: 0 },
    forks: [],
    lacks: () => false,
  };
  readonly tasks = new TaskQueue();
  readonly clock = new VirtualClock();
  readonly revisionMetadata = new RevisionMetadata({
    clock: { monotonicMs: () => this.nowMs, wallMs: () => BOOTSTRAP_MS + this.nowMs },
    file: null,
    probe: NO_PROBE,
    lastIndex: 0,
  });
  readonly machine: StateMachine;
  readonly watches: WatchDispatcher;
  readonly clusterId = CLUSTER_ID;
  readonly memberId = MEMBER_ID;
  term = 2;
  leaderId = MEMBER_ID;
  isDiskStalled = false;
  electionLeftMs = 0;
  isLearner = false;
  commitIndex = 0;
  lastIndex = 0;
  readonly electionMs = 1_000;
  readonly latencies = new LatencyRecorder();
  /** If set, proposals and reads fail with this error. */
  failure: ReplicaErrorCode | null = null;
  /** If set, proposals fail with this error. */
  proposalFailure: ReplicaErrorCode | null = null;
  /** While true, proposals and reads never complete. */
  stuck = false;
  leader: Channel | null = null;
  readonly others = new Map<bigint, Channel>();
  connectedMs = new Map<bigint, number>();
  matches = new Map<bigint, number>();
  proposals: Proposal[] = [];
  /** The size of each proposed group. */
  readonly groups: number[] = [];
  reads = 0;
  transfers: bigint[] = [];
  /** If not null, collects the callbacks of `freeSpace` for the test to run. */
  freeing: (() => void)[] | null = null;
  #requestId = 0n;
  readonly #listeners = new Set<() => void>();

  constructor() {
    const engine = new MemoryEngine(this.tasks);
    const ports = { engine, scheduler: this.tasks, probe: NO_PROBE, v2: new V2Keys() };
    this.machine = new StateMachine({ store: { writeSliceKeys: WRITE_SLICE_KEYS } }, ports);
    this.machine.load((failure) => assert(failure === null, 'the state loads'));
    this.tasks.run();
    this.watches = new WatchDispatcher(
      {
        progressIntervalMs: 600_000,
        fragmentBytesMax: 2_097_152,
        watchersPerStreamMax: 100_000,
        historyRowsMax: 1_000,
        streamQueueBytesMax: 1_048_576,
        blockCacheBytesMax: 1_048_576,
      },
      { store: this.machine.store, scheduler: this.tasks, probe: NO_PROBE, random: new Random(1) },
    );
    this.#bootstrap();
  }

  get hasUsableLeader(): boolean {
    return this.leaderId !== 0n;
  }

  get isLeader(): boolean {
    return this.leaderId === this.memberId;
  }

  get appliedIndex(): number {
    return this.machine.appliedIndex;
  }

  propose(proposal: Proposal, _timeoutMs: number, done: (result: ProposalResult) => void): Cancel {
    this.proposals.push(proposal);
    const header = {
      ID: this.nextRequestId(),
      username: proposal.caller?.username ?? '',
      authRevision: proposal.caller?.revision ?? 0,
      ...(proposal.client ?? { sessionStartMs: 0, memberStartMs: 0, checksum: 0 }),
      session: proposal.session,
      sequence: proposal.sequence,
      lowestUnanswered: proposal.lowestUnanswered,
      trace: new Uint8Array(0),
    };
    const data = encodeInternalRaftRequest(header, proposal.field, proposal.body);
    return this.#commit(EntryType.NORMAL, data, done, proposal.origin);
  }

  proposeGroup(group: readonly Proposal[], timeoutMs: number, done: GroupDone): GroupCancel {
    this.groups.push(group.length);
    const cancels = group.map((p, at) => this.propose(p, timeoutMs, (result) => done(result, at)));
    return (at) => cancels[at]?.();
  }

  proposeConfChange(
    change: ConfChange,
    _requestId: bigint,
    _timeoutMs: number,
    done: (result: ProposalResult) => void,
  ): Cancel {
    return this.#commit(EntryType.CONF_CHANGE, encodeConfChange(change), done);
  }

  nextRequestId(): bigint {
    return ++this.#requestId;
  }

  linearizableRead(_timeoutMs: number, done: (error: ReplicaErrorCode | null) => void): Cancel {
    this.reads++;
    return this.#later(() => {
      this.latencies.readRounds++;
      done(this.failure);
    });
  }

  transferLeader(
    to: bigint,
    _timeoutMs: number,
    done: (error: ReplicaErrorCode | null) => void,
  ): void {
    this.transfers.push(to);
    this.tasks.yieldTo(() => done(this.failure));
  }

  whenApplied(index: number, _timeoutMs: number, done: (ok: boolean) => void): Cancel {
    return this.#later(() => done(this.appliedIndex >= index));
  }

  memberChannel(id: bigint): Channel | null {
    return id === this.leaderId ? this.leader : (this.others.get(id) ?? null);
  }

  isConnected(id: bigint): boolean {
    return id === this.memberId || this.connectedForMs(id) > 0;
  }

  roundTripMs(): number {
    return 0;
  }

  connectedForMs(id: bigint): number {
    return this.connectedMs.get(id) ?? 0;
  }

  matchIndex(id: bigint): number | null {
    return this.isLeader ? (this.matches.get(id) ?? null) : null;
  }

  onLeaderChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  after(delayMs: number, task: () => void): Cancel {
    return this.clock.after(delayMs, task);
  }

  get nowMs(): number {
    return this.clock.nowMs;
  }

  freeSpace(done: () => void): void {
    if (this.freeing === null) done();
    else this.freeing.push(done);
  }

  /** Advances the clock in steps of 10 ms. */
  advance(ms: number): void {
    for (let leftMs = ms; leftMs > 0; leftMs -= 10) {
      this.clock.run(10);
      this.revisionMetadata.tick(this.nowMs);
      this.tasks.run();
    }
  }

  lead(id: bigint): void {
    this.leaderId = id;
    for (const listener of [...this.#listeners]) listener();
  }

  /** Applies an entry immediately, as if another member had proposed it. */
  applyNow(field: number, body: Uint8Array): void {
    const bareProposal = { field, body, session: 0n, sequence: 0, lowestUnanswered: 0 };
    this.propose(bareProposal, 0, () => undefined);
    this.proposals.pop();
    this.tasks.run();
  }

  /** Makes every member support `feature`, and raises the cluster's feature number to it. */
  raiseFeature(feature: number): void {
    for (const { id, name, clientURLs } of this.machine.members) {
      const memberAttributes = { name, clientUrls: [...clientURLs] };
      const publish = ClusterMemberAttrSetRequest.create({
        memberID: id,
        memberAttributes,
        feature,
      });
      this.applyNow(
        RequestField.CLUSTER_MEMBER_ATTR_SET,
        ClusterMemberAttrSetRequest.encode(publish),
      );
    }
    this.applyNow(RequestField.FEATURE_SET, FeatureSet.encode({ feature, report: null }));
  }

  addMember(id: bigint, name: string, isLearner = false): void {
    const member = {
      ID: id,
      raftAttributes: { peerUrls: [`http://m${id}:2380`], isLearner },
      memberAttributes: null,
    };
    const context = MemberChange.encode(MemberChange.create({ members: [member] }));
    const type = isLearner ? ConfChangeType.ADD_LEARNER : ConfChangeType.ADD_VOTER;
    this.#apply(
      EntryType.CONF_CHANGE,
      encodeConfChange({ transition: 0, changes: [{ type, id }], context }),
    );
    if (name === '') return;
    const publish = ClusterMemberAttrSetRequest.create({
      memberID: id,
      memberAttributes: { name, clientUrls: [`http://c${id}:2379`] },
    });
    this.applyNow(
      RequestField.CLUSTER_MEMBER_ATTR_SET,
      ClusterMemberAttrSetRequest.encode(publish),
    );
  }

  #bootstrap(): void {
    this.addMember(MEMBER_ID, 'one');
    this.machine.leases.promote(0, 0);
  }

  #commit(
    type: EntryType,
    data: Uint8Array,
    done: (result: ProposalResult) => void,
    origin: RequestOrigin = NO_ORIGIN,
  ): Cancel {
    const failure = this.failure ?? this.proposalFailure;
    if (failure !== null) return this.#later(() => done({ ok: false, code: failure }));
    return this.#later(() => {
      done({ ok: true, result: this.#apply(type, data, origin), term: this.term });
    });
  }

  #apply(
    type: EntryType,
    data: Uint8Array,
    origin: RequestOrigin = NO_ORIGIN,
  ): ReturnType<StateMachine['apply']>['result'] {
    const entry: Entry = { term: this.term, index: this.appliedIndex + 1, type, data };
    this.commitIndex = entry.index;
    this.lastIndex = entry.index;
    assert(
      this.machine.prefetch(entry, () => undefined),
      'the in-memory engine needs no prefetch',
    );
    const applied = this.machine.apply(entry, this.nowMs);
    this.revisionMetadata.applied(applied, origin);
    if (applied.confChange?.change != null) {
      const voters = this.machine.members.filter((m) => !m.isLearner).map((m) => m.id);
      const learners = this.machine.members.filter((m) => m.isLearner).map((m) => m.id);
      const rest = { votersOutgoing: [], learnersNext: [], autoLeave: false };
      this.machine.confStateChanged({ voters, learners, ...rest });
      // As the leader does, remove the voters that were demoted for removal.
      for (const { id } of this.machine.leaving) {
        const context = MemberChange.encode(MemberChange.create());
        const changes = [{ type: ConfChangeType.REMOVE, id }];
        const removal = encodeConfChange({ transition: 0, changes, context });
        this.#apply(EntryType.CONF_CHANGE, removal);
      }
    }
    this.watches.permissionsChanged();
    if (applied.restored) this.watches.restored();
    publishEntry(this.watches, applied.events);
    if (applied.compacted !== null) this.watches.compacted(applied.compacted as Revision);
    return applied.result;
  }

  #later(task: () => void): Cancel {
    let cancelled = false;
    this.tasks.yieldTo(() => {
      if (!cancelled && !this.stuck) task();
    });
    return () => void (cancelled = true);
  }
}
