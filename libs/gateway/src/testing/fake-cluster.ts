/**
 * A test environment for the router: fake members behind links that can be cut, delayed or
 * silenced, driven by one seed and a virtual clock. A `MemberService` supplies the behavior of the
 * members.
 */
import {
  assert,
  type Channel,
  type ClientCall,
  type ClientCallEvents,
  EMPTY_METADATA,
  type EndOrigin,
  ChunkedMessage,
  type Metadata,
  NO_PROBE,
  peerAt,
  Random,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type UnaryClientCall,
  withWriteSequence,
  PollLoop,
} from '@conclave/base';
import { VirtualClock } from '@conclave/testkit';
import { LINK_UNARY_BYTES_MAX } from '@conclave/wire';
import { DEFAULT_ROUTER_OPTIONS, type RouterOptions } from '../options.js';
import { Router } from '../router.js';

/** A virtual clock with a seeded random source. */
export class SeededClock extends VirtualClock {
  readonly random: Random;

  constructor(seed: number) {
    super(10_000);
    this.random = new Random(seed);
  }

  between(lo: number, hi: number): number {
    return lo + this.random.below(hi - lo + 1);
  }
}

/** The behavior of the fake members. */
export interface MemberService {
  open(member: FakeMember, call: MemberCall): void;
}

/** The member's end of a call. */
export class MemberCall {
  readonly method: string;
  readonly metadata: Metadata;
  onMessage: (bytes: Uint8Array) => void = () => {};
  onHalfClose: () => void = () => {};
  onCancel: () => void = () => {};
  readonly #clock: SeededClock;
  readonly #member: FakeMember;
  #events: ClientCallEvents | null;
  readonly #leftMs: number;
  #hasLeft = true;
  #isMute = false;
  #up: number;
  #down: number;

  constructor(
    clock: SeededClock,
    member: FakeMember,
    method: string,
    metadata: Metadata,
    events: ClientCallEvents,
  ) {
    this.#clock = clock;
    this.#member = member;
    this.method = method;
    this.metadata = metadata;
    this.#events = events;
    this.#leftMs = clock.nowMs + 1;
    this.#up = clock.nowMs;
    this.#down = clock.nowMs;
  }

  get isOpen(): boolean {
    return this.#events !== null;
  }

  /** Delivers requests to the member in order, each after the link's delay. */
  toMember(run: () => void): void {
    this.#up = Math.max(this.#up, this.#clock.nowMs + this.#member.delayMs());
    // A request that was sent before the link was cut still arrives. An unsent request does not.
    this.#clock.after(this.#up - this.#clock.nowMs, () => this.#hasLeft && run());
  }

  send(bytes: Uint8Array): void {
    this.#toClient((events) => events.message(bytes));
  }

  end(code: StatusCode, message: string): void {
    this.#toClient((events) => {
      this.close();
      events.ended(code, message, 'handler');
    });
  }

  #toClient(run: (events: ClientCallEvents) => void): void {
    this.#down = Math.max(this.#down, this.#clock.nowMs + this.#member.delayMs());
    this.#clock.after(this.#down - this.#clock.nowMs, () => {
      // Once a response is lost, all later responses of the call are lost too.
      if (this.#member.isSilent) this.#isMute = true;
      if (this.#events !== null && !this.#isMute) run(this.#events);
    });
  }

  cut(): void {
    const events = this.#events;
    if (events === null) return;
    const origin: EndOrigin = this.#clock.nowMs < this.#leftMs ? 'unsent' : 'lost';
    this.close();
    this.onCancel();
    events.ended(Status.UNAVAILABLE, 'link lost', origin);
  }

  close(): void {
    if (this.#clock.nowMs < this.#leftMs) this.#hasLeft = false;
    this.#events = null;
    this.#member.calls.delete(this);
  }
}

export class FakeMember implements Channel {
  readonly id: bigint;
  readonly calls = new Set<MemberCall>();
  /** The member has a leader and can reach a quorum. */
  hasQuorum = true;
  /** The link stays open, but reports and responses are lost. */
  isSilent = false;
  delayMaxMs = 10;
  commitDelayMs = 0;
  /** The probability that the link accepts a call as a unary frame. */
  unaryProbability = 0.5;
  linkId = -1;
  readonly #clock: SeededClock;
  readonly #service: MemberService;
  readonly #unaryCalls = new WeakMap<UnaryClientCall, ClientCall>();

  constructor(clock: SeededClock, id: bigint, service: MemberService) {
    this.#clock = clock;
    this.id = id;
    this.#service = service;
  }

  delayMs(): number {
    return 1 + this.#clock.random.below(this.delayMaxMs);
  }

  sendUnary(call: UnaryClientCall): boolean {
    if (!this.#clock.random.chance(this.unaryProbability)) return false;
    const { method, metadata, writeSequence, timeoutMs, request } = call;
    const response = new UnaryResultAdapter(call);
    const opened = this.open(
      method,
      withWriteSequence(metadata, writeSequence),
      timeoutMs,
      response,
    );
    this.#unaryCalls.set(call, opened);
    opened.send(request);
    opened.halfClose();
    this.#clock.after(0, () => {
      call.isSent = true;
    });
    return true;
  }

  cancelUnary(call: UnaryClientCall): void {
    this.#unaryCalls.get(call)?.cancel();
  }

  open(
    method: string,
    metadata: Metadata,
    _timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    const call = new MemberCall(this.#clock, this, method, metadata, events);
    this.calls.add(call);
    call.toMember(() => this.#service.open(this, call));
    return {
      send: (bytes) => {
        call.toMember(() => call.onMessage(bytes));
        return true;
      },
      halfClose: () => call.toMember(() => call.onHalfClose()),
      cancel: () => {
        call.close();
        call.toMember(() => call.onCancel());
      },
      pauseInput() {},
      resumeInput() {},
    };
  }
}

/** Converts the events of an opened call to the result of a unary call. */
class UnaryResultAdapter implements ClientCallEvents {
  readonly #call: UnaryClientCall;
  #message: Uint8Array | null = null;

  constructor(call: UnaryClientCall) {
    this.#call = call;
  }

  message(bytes: Uint8Array): void {
    this.#message = bytes;
  }

  ended(code: StatusCode, text: string, origin: EndOrigin = 'handler'): void {
    const message = this.#message;
    if (code !== Status.OK || message === null) return this.#call.onError(code, text, origin);
    const isLong = message.length > LINK_UNARY_BYTES_MAX;
    this.#call.onResponse(isLong ? new ChunkedMessage([message], message.length) : message);
  }

  drained(): void {}
}

/** The client's end of a call through the router. */
export class FakeClient {
  readonly messages: Uint8Array[] = [];
  end: { code: StatusCode; text: string; atMs: number } | null = null;
  /** The client is out of flow-control credit. Call `events.drained` after clearing this. */
  isFull = false;
  onMessage: (bytes: Uint8Array) => void = () => {};
  readonly events: ServerCallEvents;
  #clock: SeededClock;

  constructor(clock: SeededClock, router: Router, method: string, options: ClientOptions = {}) {
    this.#clock = clock;
    const call: ServerCall = {
      headers: {
        method,
        metadata: options.metadata ?? EMPTY_METADATA,
        timeoutMs: options.timeoutMs ?? null,
        peer: peerAt('test'),
      },
      send: (bytes) => {
        assert(this.end === null, 'message after the end of the call');
        this.messages.push(bytes);
        this.onMessage(bytes);
        return !this.isFull;
      },
      end: (code, text) => {
        assert(this.end === null, 'call ended twice');
        this.end = { code, text, atMs: this.#clock.nowMs };
      },
      pauseInput() {},
      resumeInput() {},
    };
    this.events = router.open(call);
  }

  request(bytes: Uint8Array): this {
    this.events.message(bytes);
    this.events.halfClosed();
    return this;
  }
}

export interface ClientOptions {
  readonly metadata?: Metadata;
  readonly timeoutMs?: number;
}

/** Fake members, their links, and one router with its ticks. */
export class FakeCluster {
  readonly clock: SeededClock;
  readonly router: Router;
  readonly members: FakeMember[];
  leader: FakeMember;
  term = 1;
  #nextLinkId = 1;

  constructor(
    clock: SeededClock,
    count: number,
    service: MemberService,
    options: Partial<RouterOptions> = {},
  ) {
    this.clock = clock;
    this.members = Array.from({ length: count }, (_, i) => {
      return new FakeMember(clock, BigInt(i + 1), service);
    });
    this.leader = this.members[0] as FakeMember;
    const all = { ...DEFAULT_ROUTER_OPTIONS, ...options };
    this.router = new Router(all, {
      clock,
      scheduler: { yieldTo: (task) => clock.after(0, task) },
      random: clock.random.fork(),
      probe: NO_PROBE,
    });
    const { router } = this;
    const after = (ms: number, task: () => void): (() => void) => {
      let isCanceled = false;
      clock.after(ms, () => void (isCanceled || task()));
      return () => void (isCanceled = true);
    };
    const ticked = { nextPollMs: router.nextTickMs.bind(router), poll: () => router.tick() };
    new PollLoop(ticked, { clock, after }).start();
    const report = (): void => {
      for (const m of this.members) this.report(m);
      clock.after(100, report);
    };
    report();
  }

  /** Connects a member and sends its first report. */
  up(member: FakeMember): void {
    if (member.linkId >= 0) return;
    member.linkId = this.#nextLinkId++;
    this.router.linkUp({ linkId: member.linkId, memberId: member.id, channel: member });
    this.report(member);
  }

  upAll(): this {
    for (const m of this.members) this.up(m);
    return this;
  }

  /** Breaks the link. As with a real link, the router is notified before the calls end. */
  cut(member: FakeMember): void {
    if (member.linkId < 0) return;
    const { linkId } = member;
    member.linkId = -1;
    this.router.linkDown(linkId);
    for (const call of [...member.calls]) call.cut();
  }

  report(member: FakeMember): void {
    if (member.linkId < 0 || member.isSilent) return;
    const leaderId = member.hasQuorum ? this.leader.id : 0n;
    const { linkId, commitDelayMs } = member;
    this.router.memberReport(linkId, { leaderId, term: this.term, members: [], commitDelayMs });
  }

  elect(member: FakeMember): void {
    this.leader = member;
    this.term++;
    for (const m of this.members) this.report(m);
  }

  call(method: string, options: ClientOptions = {}): FakeClient {
    return new FakeClient(this.clock, this.router, method, options);
  }
}
