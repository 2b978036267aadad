/** A state machine on an in-memory engine, and a builder for log entries. */
import { EMPTY_BYTES, NO_PROBE, assert, assertDefined, encodeUtf8 } from '@conclave/base';
import type { LoadLimit } from '@conclave/memory';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { V2Keys } from '@conclave/v2-service';
import {
  AlarmRequest,
  type Codec,
  CompactionRequest,
  type ConfChange,
  ConfChangeType,
  DeleteRangeRequest,
  type Entry,
  EntryType,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  MemberChange,
  PutRequest,
  RequestField,
  RequestHeader,
  SessionOpen,
  encodeConfChange,
  encodeInternalRaftRequest,
} from '@conclave/wire';
import { StateMachine } from '../index.js';
import type { SessionLimits } from '../sessions.js';
import type { Applied, ApplyResult } from '../types.js';

export interface MemberSettings {
  readonly cacheBytesMax?: number;
  readonly compactionBatchRows?: number;
  readonly rangeSliceRows?: number;
  readonly smallIndexKeys?: number;
  readonly writeSliceKeys?: number;
  readonly sessions?: SessionLimits;
  readonly clientSessions?: SessionLimits;
  readonly featureSupported?: number;
  readonly hasV2?: boolean;
}

export class Member {
  readonly tasks = new TaskQueue();
  readonly engine = new MemoryEngine(this.tasks);
  readonly settings: MemberSettings;
  machine: StateMachine;
  /** The time passed to `apply`. */
  nowMs = 0;
  /** The message passed to the `failed` port, if any. */
  failure: string | null = null;

  constructor(settings: MemberSettings = {}) {
    this.settings = settings;
    this.machine = this.load();
  }

  /** Loads a new state machine from the engine, as after a restart. */
  load(loadLimit?: LoadLimit): StateMachine {
    const { sessions, clientSessions, featureSupported, hasV2 = true, ...store } = this.settings;
    const options = {
      store,
      ...(sessions === undefined ? {} : { sessions }),
      ...(clientSessions === undefined ? {} : { clientSessions }),
      ...(featureSupported === undefined ? {} : { featureSupported }),
    };
    const machine = new StateMachine(options, {
      engine: this.engine,
      scheduler: this.tasks,
      probe: NO_PROBE,
      v2: hasV2 ? new V2Keys() : undefined,
      loadLimit,
      failed: (message) => void (this.failure = message),
    });
    let effects: string | null | undefined;
    machine.load((failure) => void (effects = failure));
    this.tasks.run();
    assert(effects !== undefined, 'load completed');
    if (effects !== null) throw new Error(effects);
    this.machine = machine;
    return machine;
  }

  apply(entry: Entry): Applied {
    let tries = 0;
    while (!this.machine.prefetch(entry, () => undefined)) {
      this.tasks.run();
      if (this.failure !== null) throw new Error(this.failure);
      assert(++tries < 10_000, 'prefetch terminates');
    }
    const applied = this.machine.apply(entry, this.nowMs);
    const change = applied.confChange?.change ?? null;
    if (change !== null) this.machine.confStateChanged(confStateAfter(this.machine, change));
    return applied;
  }

  /** Returns the response to a successful write, which it reads from the store if necessary. */
  response(result: ApplyResult): Uint8Array {
    assert(result.ok, 'the write succeeded');
    if (result.body !== null) return result.body;
    let body: Uint8Array | null = null;
    this.machine.store.readResponse(assertDefined(result.outcome, 'it has an outcome'), (read) => {
      if (read.ok) body = read.body;
    });
    this.tasks.run();
    return assertDefined<Uint8Array>(body, 'the response was read');
  }

  /** Writes one batch to the engine. */
  write(): void {
    const { ops } = this.machine.takeBatch();
    if (ops.length === 0) return;
    this.engine.write(ops, (failure) => {
      assert(failure === null, 'the engine works');
      this.machine.batchDone();
    });
    this.tasks.run();
  }

  /** Runs physical compaction to completion. */
  compactAll(): void {
    for (let steps = 0; this.machine.store.compactionStep(); steps++) {
      this.tasks.run();
      assert(steps < 10_000, 'compaction terminates');
    }
  }

  hash(): string {
    let hash = '';
    this.machine.stateHash((value) => void (hash = value));
    this.tasks.run();
    return hash;
  }
}

/** Returns the configuration that Raft would report for the current members. */
function confStateAfter(machine: StateMachine, _change: ConfChange): StateMachine['confState'] {
  const ids = (isLearner: boolean): bigint[] =>
    machine.members.filter((m) => m.isLearner === isLearner).map((m) => m.id);
  return {
    voters: ids(false),
    learners: ids(true),
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
}

/** Builds consecutive log entries. */
export class LogWriter {
  index = 0;
  term = 2;
  #requestId = 0n;

  empty(): Entry {
    return this.#entry(EntryType.NORMAL, EMPTY_BYTES);
  }

  request(field: number, body: Uint8Array, header: Partial<RequestHeader> = {}): Entry {
    const head = RequestHeader.create({ ID: ++this.#requestId, ...header });
    return this.#entry(EntryType.NORMAL, encodeInternalRaftRequest(head, field, body));
  }

  message<T>(
    field: number,
    codec: Codec<T>,
    fields: Partial<T>,
    header: Partial<RequestHeader> = {},
  ): Entry {
    return this.request(field, codec.encode(codec.create(fields)), header);
  }

  put(key: string, value = 'v', lease = 0n, header: Partial<RequestHeader> = {}): Entry {
    const fields = { key: encodeUtf8(key), value: encodeUtf8(value), lease };
    return this.message(RequestField.PUT, PutRequest, fields, header);
  }

  delete(key: string): Entry {
    return this.message(RequestField.DELETE_RANGE, DeleteRangeRequest, { key: encodeUtf8(key) });
  }

  compact(revision: number): Entry {
    return this.message(RequestField.COMPACTION, CompactionRequest, { revision });
  }

  grant(ID: bigint, TTL = 60): Entry {
    return this.message(RequestField.LEASE_GRANT, LeaseGrantRequest, { ID, TTL });
  }

  revoke(ID: bigint): Entry {
    return this.message(RequestField.LEASE_REVOKE, LeaseRevokeRequest, { ID });
  }

  alarm(action: number, memberID: bigint, alarm: number): Entry {
    return this.message(RequestField.ALARM, AlarmRequest, { action, memberID, alarm });
  }

  openSession(session: bigint): Entry {
    return this.message(RequestField.SESSION_OPEN, SessionOpen, { session });
  }

  confChange(
    changes: ConfChange['changes'],
    joining: readonly { id: bigint; urls: readonly string[] }[] = [],
    learnersMax = 0,
    kind: { readonly transition?: ConfChange['transition']; readonly leaving?: boolean } = {},
  ): Entry {
    const members = joining.map(({ id, urls }) => ({
      ID: id,
      raftAttributes: { peerUrls: [...urls], isLearner: false },
      memberAttributes: null,
    }));
    const { transition = 0, leaving = false } = kind;
    const requestID = ++this.#requestId;
    const context = MemberChange.encode(
      MemberChange.create({ requestID, members, learnersMax, leaving }),
    );
    const data = encodeConfChange({ transition, changes, context });
    return this.#entry(EntryType.CONF_CHANGE, data);
  }

  add(id: bigint, url = `http://m${id}:2380`): Entry {
    return this.confChange([{ type: ConfChangeType.ADD_VOTER, id }], [{ id, urls: [url] }]);
  }

  addLearner(id: bigint, learnersMax = 0, url = `http://m${id}:2380`): Entry {
    const changes = [{ type: ConfChangeType.ADD_LEARNER, id }];
    return this.confChange(changes, [{ id, urls: [url] }], learnersMax);
  }

  promote(id: bigint): Entry {
    return this.confChange([{ type: ConfChangeType.ADD_VOTER, id }]);
  }

  remove(id: bigint): Entry {
    return this.confChange([{ type: ConfChangeType.REMOVE, id }]);
  }

  /** Demotes a voter and marks it as leaving. */
  leave(id: bigint): Entry {
    const changes = [{ type: ConfChangeType.ADD_LEARNER, id }];
    return this.confChange(changes, [], 0, { transition: 1, leaving: true });
  }

  sole(id: bigint): Entry {
    return this.confChange([{ type: ConfChangeType.ADD_VOTER, id }], [], 0, { transition: 3 });
  }

  #entry(type: EntryType, data: Uint8Array): Entry {
    return { term: this.term, index: ++this.index, type, data };
  }
}
