/**
 * Members that serve watches as etcd does. They share one history, of which each has applied a
 * prefix. Batching, fragments and timing are random.
 */
import { Status, assert } from '@conclave/base';
import {
  Event,
  EventType,
  KeyValue,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  WatchRequest,
  WatchResponse,
  type WatchCreateRequest,
} from '@conclave/wire';
import type { FakeMember, MemberCall, MemberService, SeededClock } from './fake-cluster.js';

const WATCH = '/etcdserverpb.Watch/Watch';
const RANGE = '/etcdserverpb.KV/Range';

interface ServedWatcher {
  readonly id: number;
  readonly create: WatchCreateRequest;
  next: number;
}

/** The key of an event is its index within its revision. */
export class WatchModel implements MemberService {
  /** The number of events in each revision. The first revision with events is 2. */
  readonly history: number[] = [0, 0];
  /** The applied revision of each lagging member. */
  readonly applied = new Map<bigint, number>();
  compacted = 0;
  /** A watch from one of these revisions is canceled, as if a recovery had skipped it. */
  readonly skipped = new Set<number>();
  /** As in etcd, progress is not reported below the start revision of a watcher. */
  isStrict = false;
  /** If this is not empty, every create request is rejected with this reason. */
  rejection = '';
  readonly streams = new Set<ServedStream>();
  /** The number of watchers on all members. */
  watchers = 0;
  /** The size of the largest response that a member has sent. */
  responseBytesMax = 0;
  readonly #clock: SeededClock;

  constructor(clock: SeededClock) {
    this.#clock = clock;
  }

  get revision(): number {
    return this.history.length - 1;
  }

  commit(events: number): void {
    this.history.push(events);
  }

  appliedAt(member: FakeMember): number {
    return Math.min(this.revision, this.applied.get(member.id) ?? this.revision);
  }

  open(member: FakeMember, call: MemberCall): void {
    if (call.method !== WATCH) call.onMessage = (bytes) => this.#read(member, call, bytes);
    else {
      const stream = new ServedStream(this.#clock, this, member, call);
      this.streams.add(stream);
      stream.poll();
    }
  }

  /** Cancels all watchers with the reason in `rejection`. */
  revoke(): void {
    for (const stream of this.streams) stream.revoke();
  }

  /**
   * Responds with the member's revision. A lagging member does not respond to a linearizable read.
   */
  #read(member: FakeMember, call: MemberCall, bytes: Uint8Array): void {
    if (call.method !== RANGE) return call.end(Status.OK, '');
    const revision = this.appliedAt(member);
    if (revision < this.revision && !RangeRequest.decode(bytes).serializable) return;
    const header = ResponseHeader.create({ revision });
    call.send(RangeResponse.encode(RangeResponse.create({ header })));
    call.end(Status.OK, '');
  }
}

class ServedStream {
  readonly #clock: SeededClock;
  readonly #model: WatchModel;
  readonly #member: FakeMember;
  readonly #call: MemberCall;
  readonly #watchers = new Map<number, ServedWatcher>();
  #nextId = 0;
  #closed: boolean;
  #progressWanted = 0;

  constructor(clock: SeededClock, model: WatchModel, member: FakeMember, call: MemberCall) {
    this.#clock = clock;
    this.#model = model;
    this.#member = member;
    this.#call = call;
    // The link may have been cut before the call arrived.
    this.#closed = !call.isOpen;
    call.onMessage = (bytes) => this.#request(WatchRequest.decode(bytes));
    call.onCancel = () => {
      if (this.#closed) return;
      this.#closed = true;
      model.streams.delete(this);
      model.watchers -= this.#watchers.size;
      this.#watchers.clear();
    };
  }

  #send(fields: Partial<WatchResponse>, revision: number): void {
    const header = ResponseHeader.create({
      clusterId: 5n,
      memberId: this.#member.id,
      revision,
      raftTerm: 2,
    });
    const bytes = WatchResponse.encode(WatchResponse.create({ header, ...fields }));
    this.#model.responseBytesMax = Math.max(this.#model.responseBytesMax, bytes.length);
    this.#call.send(bytes);
  }

  #request(message: WatchRequest): void {
    const request = message.requestUnion;
    if (request === null) return;
    const now = this.#model.appliedAt(this.#member);
    switch (request.$case) {
      case 'createRequest':
        return this.#create(request.createRequest, now);
      case 'cancelRequest': {
        const id = request.cancelRequest.watchId;
        if (!this.#watchers.delete(id)) return;
        this.#model.watchers--;
        return this.#send({ watchId: id, canceled: true }, now);
      }
      default:
        this.#progressWanted++;
    }
  }

  #create(create: WatchCreateRequest, now: number): void {
    const refuse = (cancelReason: string): void => {
      this.#send({ watchId: -1, created: true, canceled: true, cancelReason }, now);
    };
    if (create.key.length === 1 && create.key[0] === 0xff) {
      return refuse('mvcc: watcher range is empty');
    }
    if (this.#model.rejection !== '') return refuse(this.#model.rejection);
    let id = create.watchId;
    if (id === 0) {
      while (this.#watchers.has(this.#nextId)) this.#nextId++;
      id = this.#nextId++;
    } else if (this.#watchers.has(id)) {
      return refuse('mvcc: duplicate watch ID provided on the WatchStream');
    }
    this.#send({ watchId: id, created: true }, now);
    const next = create.startRevision === 0 ? now + 1 : create.startRevision;
    if (this.#model.skipped.has(next)) {
      this.#send({ watchId: id, canceled: true, compactRevision: next + 1_000_000 }, 0);
      return;
    }
    if (next < this.#model.compacted) {
      this.#send({ watchId: id, canceled: true, compactRevision: this.#model.compacted }, 0);
      return;
    }
    this.#watchers.set(id, { id, create, next });
    if (!this.#closed) this.#model.watchers++;
  }

  revoke(): void {
    for (const watchId of this.#watchers.keys()) {
      const cancelReason = this.#model.rejection;
      this.#send({ watchId, canceled: true, cancelReason }, this.#model.appliedAt(this.#member));
    }
    this.#model.watchers -= this.#watchers.size;
    this.#watchers.clear();
  }

  poll(): void {
    if (this.#closed || !this.#call.isOpen) return;
    const now = this.#model.appliedAt(this.#member);
    for (const watcher of this.#watchers.values()) this.#feed(watcher, now);
    const synced = [...this.#watchers.values()].every((w) => {
      return w.next === now + 1 && !(this.#model.isStrict && w.create.startRevision > now);
    });
    if (this.#progressWanted > 0 && synced && this.#watchers.size > 0) {
      this.#progressWanted--;
      this.#send({ watchId: -1 }, now);
    }
    this.#clock.after(this.#clock.between(2, 30), () => this.poll());
  }

  #feed(watcher: ServedWatcher, now: number): void {
    if (watcher.next > now) return;
    const { compacted } = this.#model;
    if (watcher.next < compacted && compacted <= now) {
      this.#watchers.delete(watcher.id);
      this.#model.watchers--;
      this.#send({ watchId: watcher.id, canceled: true, compactRevision: compacted }, 0);
      return;
    }
    const hi = Math.min(now, watcher.next + this.#clock.random.below(4));
    const events: Event[] = [];
    for (let r = watcher.next; r <= hi; r++) {
      for (let i = 0; i < (this.#model.history[r] as number); i++) {
        if (!isWanted(i, watcher.create)) continue;
        const kv = KeyValue.create({ key: Uint8Array.of(i), modRevision: r });
        const prevKv = watcher.create.prevKv ? KeyValue.create({ modRevision: r - 1 }) : null;
        events.push(Event.create({ type: typeOf(i), kv, prevKv }));
      }
    }
    watcher.next = hi + 1;
    if (events.length === 0) {
      const shouldNotify = watcher.create.progressNotify && watcher.next > now;
      if (shouldNotify && this.#clock.random.chance(0.3)) this.#send({ watchId: watcher.id }, now);
      return;
    }
    // A batch of past events has the store's revision in its header. A live batch has that of its
    // events.
    const revision = hi === now ? now : this.#clock.random.chance(0.5) ? now : hi;
    const fragmentSize = watcher.create.fragment ? this.#clock.between(1, 3) : events.length;
    for (let at = 0; at < events.length; at += fragmentSize) {
      const fragment = at + fragmentSize < events.length;
      const part = events.slice(at, at + fragmentSize);
      this.#send({ watchId: watcher.id, fragment, events: part }, revision);
    }
  }
}

/** Every third event of a revision is a deletion. */
function typeOf(event: number): EventType {
  return event % 3 === 2 ? EventType.DELETE : EventType.PUT;
}

type WatchOptions = Partial<Pick<WatchCreateRequest, 'filters'>>;

function isWanted(event: number, { filters = [] }: WatchOptions): boolean {
  const unwanted = typeOf(event) === EventType.PUT ? 0 : 1;
  return !filters.some((filter) => Number(filter) === unwanted);
}

/** A progress notification for one watcher, or for the entire stream if `id` is -1. */
export interface ProgressReport {
  readonly id: number;
  readonly revision: number;
  /** The number of events that each watcher had received at that time. */
  readonly seen: ReadonlyMap<number, number>;
}

/** A client that reassembles fragments as etcd's Go client does, and validates the responses. */
export class WatchObserver {
  /** The events of each watcher, as `revision.index`. */
  readonly seen = new Map<number, string[]>();
  readonly created: number[] = [];
  readonly canceled = new Map<number, WatchResponse>();
  readonly refused: string[] = [];
  progress: number[] = [];
  readonly reports: ProgressReport[] = [];
  /** The number of events with a previous value, by watcher. */
  readonly previous = new Map<number, number>();
  #current: WatchResponse | null = null;
  #isOpen = false;

  take(bytes: Uint8Array): void {
    const r = WatchResponse.decode(bytes);
    if (this.#isOpen) {
      // Fragments are consecutive. Only a cancellation may interrupt them.
      if (r.canceled) this.#isOpen = false;
      else {
        assert(!r.created && r.watchId === this.#current?.watchId, 'fragments must be consecutive');
        this.#current?.events.push(...r.events);
        this.#isOpen = r.fragment;
        if (!r.fragment) this.#complete(this.#current as WatchResponse);
        return;
      }
    }
    if (r.created && r.canceled) this.refused.push(r.cancelReason);
    else if (r.created) {
      assert(!this.seen.has(r.watchId), 'duplicate created response');
      this.created.push(r.watchId);
      this.seen.set(r.watchId, []);
    } else if (r.canceled) this.canceled.set(r.watchId, r);
    else if (r.fragment) {
      this.#current = r;
      this.#isOpen = true;
    } else this.#complete(r);
  }

  #complete(r: WatchResponse): void {
    if (r.events.length === 0) {
      const revision = r.header?.revision ?? 0;
      const counts = [...this.seen].map(([id, { length }]) => [id, length] as const);
      this.reports.push({ id: r.watchId, revision, seen: new Map(counts) });
      if (r.watchId !== -1) return;
      assert(revision >= (this.progress.at(-1) ?? 0), 'progress revision decreased');
      this.progress.push(revision);
      return;
    }
    const seen = this.seen.get(r.watchId);
    assert(seen !== undefined, 'events before the created response');
    for (const event of r.events) {
      seen.push(`${event.kv?.modRevision}.${event.kv?.key[0]}`);
      if (event.prevKv === null) continue;
      this.previous.set(r.watchId, (this.previous.get(r.watchId) ?? 0) + 1);
    }
  }

  /** Returns the revision of the watcher's last event. */
  last(id: number): number {
    return Number((this.seen.get(id)?.at(-1) ?? '0').split('.')[0]);
  }
}

/** Returns the events in `[from, to]`, in the format of `WatchObserver.seen`. */
export function expected(
  model: WatchModel,
  from: number,
  to = model.revision,
  options: WatchOptions = {},
): string[] {
  const out: string[] = [];
  for (let r = Math.max(from, 2); r <= to; r++) {
    for (let i = 0; i < (model.history[r] as number); i++) {
      if (isWanted(i, options)) out.push(`${r}.${i}`);
    }
  }
  return out;
}
