/**
 * The router accepts calls from clients and forwards them to members, with retries when links or
 * members fail. The gateway and the simulator run the same code.
 *
 * It is pure. Links, member reports, client messages and ticks arrive as method calls, and output
 * leaves through the ports of `base`. Timers fire only inside `tick`.
 *
 * Invariant: every call ends exactly once and leaves no state behind, so `openCalls` returns to 0.
 */
import {
  type CallHandler,
  type RequestHeaders,
  EMPTY_BYTES,
  collectUnary,
  rejectCall,
  type ServerCall,
  type ServerCallEvents,
  SESSION_CLOSE_METHOD,
  SESSION_OPEN_METHOD,
  SessionMetadata,
  Status,
  TraceMetadata,
  type UnaryHandler,
  type UnaryResponder,
  TimerWheel,
  URGENT,
} from '@conclave/base';
import type { Cache, ResponseBudget } from '@conclave/memory';
import { EtcdError, type MethodRule, MethodRules } from '@conclave/wire';
import { type CallRejection, OVERLOADED, type RouterContext, isLeaderless } from './context.js';
import { MetadataInterner, forwardedMetadata, wantsLeader } from './calls/metadata.js';
import { KeepAliveCall } from './calls/keepalive-call.js';
import { ListSharing } from './calls/list-sharing.js';
import { ReadCache } from './cache/read-cache.js';
import { recipeHandler } from './concurrency/recipe-call.js';
import { RoutedQueues } from './concurrency/routed-queues.js';
import type { MemberLink } from './members/member-link.js';
import { type MemberReport, MemberTable } from './members/member-table.js';
import { methodRule, ruleForMetadata } from './calls/methods.js';
import type { RouterOptions, RouterPorts } from './options.js';
import { ReadBalancer } from './members/read-balancer.js';
import { RouterUnaryHandler } from './calls/unary-handler.js';
import { RevisionFloor, leaderLostMs } from './members/revision-floor.js';
import { type Session, SessionPool } from './calls/session-pool.js';
import { relayBudget } from './calls/response-relay.js';
import type { CallRoute } from './calls/retrying-call.js';
import { createSchedulers } from './calls/scheduled-call.js';
import { RoutedServerStream } from './calls/server-stream.js';
import { RoutedUnaryCall } from './calls/unary-call.js';
import { WatchSharing } from './watch/watch-sharing.js';
import { WatchCall } from './watch/watch-call.js';

export class Router implements CallHandler {
  readonly #options: RouterOptions;
  readonly #context: RouterContext;
  #openCalls = 0;
  /** When the next tick is expected. */
  #dueMs: number;
  /** Set while the router sleeps. */
  #wake: (() => void) | null = null;
  #hasNewWork = false;
  /** The calls that open or close sessions. */
  readonly #sessionCalls = new Set<RoutedUnaryCall>();
  readonly #sharing: WatchSharing;
  readonly #listSharing: ListSharing;
  readonly #lockQueues: RoutedQueues;
  readonly #metadata = new MetadataInterner();

  constructor(options: RouterOptions, ports: RouterPorts) {
    const { clock, random, probe } = ports;
    const now = clock.monotonicMs();
    this.#options = options;
    this.#dueMs = now + options.tickMs;
    const timers = new TimerWheel(options.tickMs, now);
    const members = new MemberTable(options, now);
    const floor = new RevisionFloor(options, members, () => this.#endStreamsAfterRestore());
    const reads = new ReadBalancer(options, members, ports);
    this.#context = {
      options,
      random,
      probe,
      timers,
      members,
      floor,
      reads,
      cache: new ReadCache(options, { members, floor, reads }, ports),
      responses: relayBudget(options.responseBytesMax, ports),
      schedulers: createSchedulers(options, ports),
      sessions: new SessionPool(options.sessionsMax, options.writesWaitingMax, {
        random,
        open: (session, done) => this.#openSession(session, done),
        later: (again) => {
          const at = clock.monotonicMs() + options.retryDelayMaxMs;
          timers.set({ timerBucket: -1, timerFired: again }, at);
        },
      }),
      waiting: new Set(),
      streams: new Set(),
      now: () => clock.monotonicMs(),
      admit: (requiresLeader) => this.#admit(requiresLeader),
      closed: () => {
        this.#openCalls--;
      },
    };
    this.#listSharing = new ListSharing(this.#context, ports.scheduler);
    this.#lockQueues = new RoutedQueues(this.#context);
    this.#sharing = new WatchSharing(options, ports, (call) => {
      this.#openCalls++;
      return new WatchCall(this.#context, call, call.headers.metadata, false, null);
    });
  }

  /** The number of calls in progress, including the router's own. */
  get openCalls(): number {
    return this.#openCalls;
  }

  /** Responses, permissions and retained events. */
  get caches(): readonly Cache[] {
    return [...this.#context.cache.caches, this.#sharing];
  }

  get responses(): ResponseBudget {
    return this.#context.responses;
  }

  /** The writes and removals of lock keys that are in flight. */
  get pendingLockWrites(): number {
    return this.#lockQueues.keys.pendingWrites;
  }

  /** True if a linked member has a leader. */
  get hasLeader(): boolean {
    return this.#context.members.hasHealthy();
  }

  /** Like `hasLeader`, but it remains true during an ordinary election. */
  get reachesCluster(): boolean {
    return this.hasLeader || this.#isElecting;
  }

  /** Whether this member is linked, responds and has a leader. */
  isMemberHealthy(memberId: bigint): boolean {
    return this.#context.members.hasHealthyLink(memberId, this.#context.now());
  }

  open(call: ServerCall): ServerCallEvents {
    const { headers } = call;
    const unary = this.unary(headers);
    if (unary !== null) return collectUnary(unary, call);
    const rule = methodRule(headers.method);
    if (rule === undefined) {
      return rejectCall(call, Status.UNIMPLEMENTED, unknownMethod(headers.method));
    }
    const requiresLeader = wantsLeader(headers.metadata);
    const rejection = this.#admit(requiresLeader);
    if (rejection !== null) return rejectCall(call, rejection.code, rejection.text);
    if (rule.shape === 'server-stream') {
      return new RoutedServerStream(this.#context, this.#route(headers, rule), call);
    }
    const forwarded = this.#metadata.intern(forwardedMetadata(headers.metadata));
    return rule.shape === 'watch'
      ? new WatchCall(this.#context, call, forwarded, requiresLeader, this.#sharing)
      : new KeepAliveCall(this.#context, call, forwarded, requiresLeader);
  }

  unary(headers: RequestHeaders): UnaryHandler | null {
    const rule = methodRule(headers.method);
    if (rule?.shape !== 'unary') return null;
    const route = this.#route(headers, ruleForMetadata(headers, rule));
    return (
      recipeHandler(this.#context, this.#lockQueues, route) ??
      new RouterUnaryHandler(this.#context, route, this.#listSharing)
    );
  }

  #route({ method, metadata, peer, trace, isUrgent }: RequestHeaders, rule: MethodRule): CallRoute {
    const selected = forwardedMetadata(metadata);
    const forwarded = isUrgent === true ? new Map(selected).set(URGENT, 'true') : selected;
    // Trace context differs for every call, so it would only evict useful entries.
    const shared = forwarded.has(TraceMetadata.PARENT)
      ? forwarded
      : this.#metadata.intern(forwarded);
    return {
      method,
      rule,
      metadata: shared,
      address: peer.address,
      trace,
      requiresLeader: wantsLeader(metadata),
    };
  }

  #admit(requiresLeader: boolean): CallRejection | null {
    if (this.#openCalls >= this.#options.callsMax) return OVERLOADED;
    if (requiresLeader && !this.reachesCluster)
      return { code: Status.UNAVAILABLE, text: EtcdError.NO_LEADER };
    this.#openCalls++;
    this.#markActive();
    return null;
  }

  /** Whether the members have just lost their leader. Calls then wait for the next one. */
  get #isElecting(): boolean {
    return this.#context.members.leaderTerm > 0 && !isLeaderless(this.#context);
  }

  /** Adds a link to a member. */
  linkUp(link: MemberLink): void {
    this.#context.members.up(link, this.#context.now());
    this.#markActive();
    this.#retryWaiting();
  }

  /**
   * Removes a link. Call this before the channel ends its calls, so that they do not retry on the
   * same link.
   */
  linkDown(linkId: number): void {
    const { members, floor } = this.#context;
    members.down(linkId, this.#context.now());
    this.#markActive();
    // The store can only be replaced while all members are down.
    if (members.linkCount === 0) floor.markUnconfirmed();
  }

  /** Discards everything that refers to revisions of the previous timeline. */
  timelineChanged(): void {
    this.#context.cache.clear();
    this.#context.floor.reset();
  }

  /**
   * Ends all streams, because watchers would skip the revisions that are written again. Clients
   * choose where to resume.
   */
  #endStreamsAfterRestore(): void {
    for (const stream of [...this.#context.streams]) {
      stream.ended(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST);
    }
  }

  /** Records a member's report, which also serves as its heartbeat. */
  memberReport(linkId: number, report: MemberReport): void {
    const { members } = this.#context;
    const term = members.leaderTerm;
    const hasChanged = members.report(linkId, report, this.#context.now());
    if (members.leaderTerm !== term) this.#resendSessionCalls();
    if (!hasChanged) return;
    this.#markActive();
    this.#retryWaiting();
  }

  /**
   * Resends the calls that open or close a session. Their proposals may have been lost with the old
   * leader, and a member proposes again only writes that already have a session. Both calls are
   * idempotent.
   */
  #resendSessionCalls(): void {
    for (const call of [...this.#sessionCalls]) call.restart();
  }

  /**
   * Returns the time of the next tick, and calls `wake` if that becomes earlier. Without calls, a tick
   * only has to notice silent members, so the router sleeps for half of `silentMs`.
   */
  nextTickMs(wake: () => void): number {
    const { members, timers } = this.#context;
    if (!this.#hasNewWork && this.#openCalls === 0 && timers.isEmpty && members.hasHealthy()) {
      this.#dueMs = this.#context.now() + this.#options.silentMs / 2;
      this.#wake = wake;
    }
    return this.#dueMs;
  }

  #markActive(): void {
    this.#hasNewWork = true;
    const wake = this.#wake;
    if (wake === null) return;
    this.#wake = null;
    this.#dueMs = Math.min(this.#dueMs, this.#context.now() + this.#options.tickMs);
    wake();
  }

  /** Must be called every `tickMs`, or at the time that `nextTickMs` has returned. */
  tick(): void {
    const now = this.#context.now();
    const lateMs = now - this.#dueMs;
    this.#dueMs = now + this.#options.tickMs;
    this.#wake = null;
    this.#hasNewWork = false;
    // A delay of a few ticks is jitter. A longer one means that this process stalled.
    this.#context.members.tick(now, lateMs > 4 * this.#options.tickMs ? lateMs : 0);
    this.#context.timers.advance(now);
    this.#context.floor.tick(now);
    this.#context.cache.tick(now);
    this.#context.responses.tick(now);
    this.#listSharing.tick();
    for (const scheduler of Object.values(this.#context.schedulers)) scheduler.poll();
    if (this.#context.members.hasHealthy()) {
      this.#context.sessions.prepare();
      for (const user of this.#context.members.suspectUsers(now)) user.reconsider();
      this.#context.reads.tick(now);
    }
    this.#endStreams(now);
    this.#sharing.tick();
    this.#retryWaiting();
    const { probe, members } = this.#context;
    probe.gauge('conclave_router_open_calls', this.#openCalls);
    probe.gauge('conclave_router_links', members.linkCount);
    probe.gauge('conclave_router_slow_members', members.slowCount);
  }

  #retryWaiting(): void {
    if (this.#context.waiting.size === 0 || this.#context.members.linkCount === 0) return;
    for (const waiter of [...this.#context.waiting]) waiter.retry();
  }

  #endStreams(now: number): void {
    const { members, streams } = this.#context;
    if (streams.size === 0) return;
    if (members.noLinkForMs(now) > this.#options.orphanMs) {
      for (const stream of [...streams])
        stream.ended(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST);
      return;
    }
    if (members.noLeaderForMs(now) < leaderLostMs(this.#options)) return;
    for (const stream of [...streams]) {
      if (stream.wantsLeader) stream.ended(Status.UNAVAILABLE, EtcdError.NO_LEADER);
    }
  }

  #openSession(session: Session, done: (ok: boolean) => void): void {
    this.#context.probe.count('conclave_router_sessions_opened_total', 1);
    this.#sendSessionCall(SESSION_OPEN_METHOD, session, done);
  }

  /** Closes this router's sessions through the Raft log, at shutdown. */
  closeSessions(done: () => void): void {
    const sessions = this.#context.sessions.takeAll();
    let remaining = sessions.length;
    if (remaining === 0) return done();
    for (const session of sessions) {
      this.#sendSessionCall(SESSION_CLOSE_METHOD, session, () => {
        remaining--;
        if (remaining === 0) done();
      });
    }
  }

  #sendSessionCall(method: string, session: Session, done: (ok: boolean) => void): void {
    const ended = (isOk: boolean): void => {
      this.#sessionCalls.delete(call);
      done(isOk);
    };
    const responder: UnaryResponder = {
      onResponse: () => ended(true),
      onError: (_call, code) => ended(code === Status.OK),
    };
    const metadata = new Map([[SessionMetadata.SESSION, session.name]]);
    const route = {
      method,
      rule: MethodRules.WRITE_AGAIN,
      metadata,
      address: '',
      trace: undefined,
    };
    this.#openCalls++;
    this.#markActive();
    const call = new RoutedUnaryCall(this.#context, route, responder, 0, 0);
    this.#sessionCalls.add(call);
    call.start(EMPTY_BYTES, null);
  }
}

/** Returns grpc-go's error text. */
function unknownMethod(path: string): string {
  const at = path.lastIndexOf('/');
  const service = path.slice(1, Math.max(1, at));
  return `unknown method ${path.slice(at + 1)} for service ${service}`;
}
