/**
 * Implements etcd's RPCs, independently of the client protocol.
 *
 * For each call, `Api` looks up the method, checks that this member can serve it now and that the
 * caller may use it, and then runs its handler.
 */
import {
  type CallHandler,
  type RequestHeaders,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type UnaryHandler,
  assert,
  collectUnary,
  rejectCall,
} from '@conclave/base';
import type { MemoryLedger } from '@conclave/memory';
import { withClientBudget } from '@conclave/overload';
import { METHODS } from '@conclave/wire';
import type { Cancel, ReplicaView } from '@conclave/replica';
import { HeldStream, awaitAdmission, mayBegin } from './call/admission.js';
import { type CallGate, CallScope } from './call/call-scope.js';
import { confirmOwnRemoval } from './cluster/cluster.js';
import { ApiContext } from './context.js';
import { failureOf } from './error-table.js';
import { MethodHandler } from './call/method-handler.js';
import type { ApiOptions, ApiPorts } from './options.js';
import { type StreamingCallClass, type MethodImplementation, CORE_METHODS } from './methods.js';
import type { CallListener } from './call/unary-call.js';

const SERVICES: ReadonlySet<string> = new Set(METHODS.map((method) => method.service));

/** What an optional feature adds to the API. */
export interface ApiAttachment {
  /** See `implement`. A method that is not attached returns UNIMPLEMENTED. */
  readonly methods?: readonly (readonly [path: string, MethodImplementation])[];
  /** Receives every unary call that has finished. */
  readonly callListener?: CallListener;
}

export class Api implements CallHandler {
  readonly context: ApiContext;
  /** `behind` charges it for the streams on links. The host must pass it to the transports. */
  readonly ledger: MemoryLedger;
  readonly #methods = new Map(CORE_METHODS);
  readonly #leaderLoss: LeaderLoss;

  constructor(options: ApiOptions, ports: ApiPorts) {
    this.context = new ApiContext(options, ports);
    this.ledger = this.context.ledger;
    this.#leaderLoss = new LeaderLoss(ports.replica);
  }

  attach({ methods = [], callListener }: ApiAttachment): void {
    for (const [path, method] of methods) {
      assert(!this.#methods.has(path), 'a method has one implementation');
      this.#methods.set(path, method);
    }
    if (callListener) this.context.listeners.push(callListener);
  }

  /** Returns a handler that rejects calls and ends open streams while `gate` is closed. */
  behind(gate: CallGate): CallHandler {
    const gated: CallHandler = {
      unary: (headers) => this.unary(headers, gate),
      open: (call) => this.open(call, gate),
    };
    return withClientBudget(gated, this.ledger.clients);
  }

  unary(headers: RequestHeaders, gate: CallGate | null = null): UnaryHandler | null {
    const served = this.#methods.get(headers.method);
    if (served === undefined || served.unary === null) return null;
    return new MethodHandler(this.context, new CallScope(served.row, headers, gate), served.unary);
  }

  open(call: ServerCall, gate: CallGate | null = null): ServerCallEvents {
    const api = this.context;
    const { method, timeoutMs } = call.headers;
    const served = this.#methods.get(method);
    if (served === undefined) {
      return rejectCall(call, Status.UNIMPLEMENTED, unknownMethodText(method));
    }
    const scope = new CallScope(served.row, call.headers, gate);
    if (served.unary !== null)
      return collectUnary(new MethodHandler(api, scope, served.unary), call);
    const reason = scope.unavailableReason(api.replica, timeoutMs);
    if (reason !== null) {
      const failure = failureOf(reason);
      return rejectCall(call, failure.code, failure.message);
    }
    const start = (): ServerCallEvents => this.#startStream(served.stream, scope, call);
    if (mayBegin(api, scope)) return start();
    return new HeldStream(call, (done) => awaitAdmission(api, scope, done), start);
  }

  /** Call this if a peer reports that this member was removed. */
  removed(): void {
    confirmOwnRemoval(this.context);
  }

  /** Runs background work. Call it periodically, from the moment when the member has caught up. */
  poll(): void {
    this.context.tokenSync.poll();
    this.context.schedulers.poll();
    this.context.memory.poll(this.context.nowMs);
    this.context.space.poll();
  }

  #startStream(Stream: StreamingCallClass, scope: CallScope, call: ServerCall): ServerCallEvents {
    const release = scope.row.rule.kind === 'stream' ? this.context.holdToken(scope.headers) : null;
    const stream = new Stream(this.context, call);
    if (release !== null) stream.onEnd(release);
    const { gate } = scope;
    if (gate !== null && scope.row.rule.kind === 'stream') {
      stream.onEnd(gate.onChange(() => void (gate.isOpen || stream.fail('catching-up'))));
    }
    if (scope.requiresLeader) stream.onEnd(this.#leaderLoss.watch(() => stream.fail('no-leader')));
    return stream;
  }
}

/** Returns the same error texts as grpc-go. */
function unknownMethodText(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash <= 0 || !path.startsWith('/')) return `malformed method name: ${JSON.stringify(path)}`;
  const service = path.slice(1, slash);
  if (!SERVICES.has(service)) return `unknown service ${service}`;
  return `unknown method ${path.slice(slash + 1)} for service ${service}`;
}

const ELECTIONS_WITHOUT_LEADER = 3;

/**
 * Ends streams that require a leader (`hasleader: true`) once this member has had none for three
 * election timeouts. New calls are rejected sooner, but streams get this delay because
 * reconnecting them is expensive.
 */
class LeaderLoss {
  readonly #replica: ReplicaView;
  readonly #streams = new Set<() => void>();
  #timer: Cancel | null = null;
  #listening = false;

  constructor(replica: ReplicaView) {
    this.#replica = replica;
  }

  /** Calls `lost` at most once. The result unregisters a stream that has ended. */
  watch(lost: () => void): Cancel {
    if (!this.#listening) {
      this.#listening = true;
      this.#replica.onLeaderChange(() => this.#changed());
    }
    this.#streams.add(lost);
    this.#changed();
    return () => void this.#streams.delete(lost);
  }

  #changed(): void {
    if (this.#replica.hasUsableLeader) {
      this.#timer?.();
      this.#timer = null;
      return;
    }
    if (this.#timer !== null || this.#streams.size === 0) return;
    const waitMs = ELECTIONS_WITHOUT_LEADER * this.#replica.electionMs;
    this.#timer = this.#replica.after(waitMs, () => {
      this.#timer = null;
      const streams = [...this.#streams];
      this.#streams.clear();
      for (const lost of streams) lost();
    });
  }
}
