/**
 * A client process. It has one connection at a time and records every unary call. It never retries
 * a call; retries are the gateway's job.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  type Metadata,
  type Random,
  Status,
  type StatusCode,
} from '@conclave/base';
import { QuotaError } from '@conclave/wire';
import { CallConnection } from '../network/call-connection.js';
import type { ConnectionPorts } from '../network/connection.js';
import type { Coverage } from '../../coverage.js';
import type { Endpoint } from '../processes/gateway.js';
import { Host, type HostPorts } from '../processes/host.js';
import type { Operation, Outcome } from '../checkers/history.js';
import type { Trace } from '../trace.js';

/** Revisions that clients share so that requests hit edge cases. */
export interface Hints {
  /** The revision of a recent deletion. */
  deleted: number;
  /** The revision of the last compaction. */
  compacted: number;
}

export interface ClientContext {
  readonly hints: Hints;
  readonly hostPorts: HostPorts;
  readonly links: ConnectionPorts;
  readonly trace: Trace;
  readonly coverage: Coverage;
  readonly operations: Operation[];
  /** Flow-control credit per call on a client connection. */
  readonly clientCreditBytes: number;
  /** Returns the next stamp in the total order of calls and returns. */
  stamp(): number;
  /** Returns all endpoints, including those that are down. */
  endpoints(): readonly Endpoint[];
  /** Whether the run is ending. If so, clients start no new work. */
  readonly isEnding: boolean;
  readonly nowMs: number;
}

const GAVE_UP: Outcome = { type: 'unknown', code: Status.DEADLINE_EXCEEDED, message: 'gave up' };

export class SimClient {
  readonly host: Host;
  readonly context: ClientContext;
  readonly random: Random;
  /** Selects the endpoints that this client may connect to. */
  readonly #accepts: (endpoint: Endpoint) => boolean;
  /** The identity in the client's certificate. */
  readonly #identity: Metadata;
  #connection: CallConnection | null = null;
  /** Identifies the process at the other end of the connection. */
  #serverProcess = '';
  readonly #whenConnected: (() => void)[] = [];
  /** The function that records each unary call in flight. */
  readonly #pending = new Set<(outcome: Outcome) => void>();

  constructor(
    context: ClientContext,
    name: string,
    random: Random,
    accepts: (endpoint: Endpoint) => boolean,
    identity: Metadata,
  ) {
    this.context = context;
    this.#identity = identity;
    this.random = random;
    this.#accepts = accepts;
    this.host = new Host(name, 0, context.hostPorts);
    this.host.start();
  }

  /** The number of unary calls in flight. */
  get pending(): number {
    return this.#pending.size;
  }

  /** Completes the history of a run that ends early. The calls in flight may have taken effect. */
  abandonCalls(): void {
    for (const record of this.#pending) record(GAVE_UP);
  }

  /** Runs `then` once there is a connection. */
  connect(then: () => void): void {
    if (this.#connection !== null) return then();
    this.#whenConnected.push(then);
    if (this.#whenConnected.length === 1) this.#dial();
  }

  /** Breaks the connection, so that the next `connect` picks an endpoint again. */
  disconnect(): void {
    this.#connection?.connection.break();
  }

  /** Opens a call. Returns null if the client is not connected. */
  open(
    method: string,
    timeoutMs: number | null,
    events: ClientCallEvents,
    metadata: Metadata = this.#identity,
  ): ClientCall | null {
    return this.#connection?.open(method, metadata, timeoutMs, events) ?? null;
  }

  /** Makes a unary call and records it. `label` names the variant in coverage counters. */
  unary(
    label: string,
    method: string,
    request: Uint8Array,
    timeoutMs: number | null,
    done: (outcome: Outcome, callMs: number) => void,
  ): void {
    const { context } = this;
    const call = context.stamp();
    const callMs = context.nowMs;
    const serverProcess = this.#serverProcess;
    const connection = this.#connection;
    let response: Uint8Array | null = null;
    const record = (outcome: Outcome, isReported = false): void => {
      this.#pending.delete(record);
      context.coverage.count(`${label} ${describe(outcome)}`);
      const id = context.operations.length;
      const ret = outcome.type === 'unknown' ? Number.POSITIVE_INFINITY : context.stamp();
      const client = this.host.name;
      const reported =
        isReported && outcome.type === 'unknown' ? { reportedAt: connection?.endedAt ?? 0 } : {};
      context.operations.push({
        id,
        client,
        serverProcess,
        method,
        request,
        call,
        ret,
        outcome,
        ...reported,
      });
      const took = (context.nowMs - callMs).toFixed(1);
      context.trace.note(client, `${label} #${id} ${describe(outcome)} ${took} ms`);
    };
    this.#pending.add(record);
    const finish = (outcome: Outcome, isReported = false): void => {
      if (!this.#pending.has(record)) return;
      record(outcome, isReported);
      done(outcome, callMs);
    };
    const opened = this.open(method, timeoutMs, {
      message: (bytes) => void (response ??= bytes),
      ended: (code, message, origin) => {
        // Excludes the client's own deadline.
        const isReported = origin === 'handler' && message.startsWith('etcdserver: ');
        finish(outcomeOf(code, message, response, origin), isReported);
      },
      drained: () => undefined,
    });
    if (opened === null) {
      return finish({ type: 'refused', code: Status.UNAVAILABLE, message: 'not connected' });
    }
    opened.send(request);
    opened.halfClose();
    // The client has its own timeout, so no call waits forever.
    this.host.after((timeoutMs ?? 15_000) + 100, () => {
      if (!this.#pending.has(record)) return;
      opened.cancel();
      finish(GAVE_UP);
    });
  }

  #dial(): void {
    const { context } = this;
    const candidates = context.endpoints().filter((e) => e.isServing && this.#accepts(e));
    const reachable = candidates.filter(
      (e) =>
        e.host.isUp &&
        !context.links.network.isBlocked(this.host, e.host) &&
        !context.links.network.isBlocked(e.host, this.host),
    );
    if (reachable.length === 0) {
      this.host.after(100 + this.random.below(200), () => this.#dial());
      return;
    }
    const endpoint = this.random.pick(reachable);
    const options = { creditBytes: context.clientCreditBytes, peer: this.host.name };
    const connection: CallConnection = new CallConnection(
      context.links,
      this.host,
      endpoint.host,
      endpoint.handler,
      options,
      () => {
        if (this.#connection === connection) this.#connection = null;
      },
    );
    this.#connection = connection;
    this.#serverProcess = `${endpoint.host.name} ${endpoint.host.generation}`;
    for (const then of this.#whenConnected.splice(0)) then();
  }
}

/** Classifies a finished call by whether it can have taken effect. */
export function outcomeOf(
  code: StatusCode,
  message: string,
  response: Uint8Array | null,
  origin: 'handler' | 'unsent' | 'lost' = 'handler',
): Outcome {
  if (code === Status.OK && response !== null) return { type: 'ok', response };
  if (origin === 'unsent') return { type: 'refused', code, message };
  switch (code) {
    case Status.INVALID_ARGUMENT:
    case Status.NOT_FOUND:
    case Status.ALREADY_EXISTS:
    case Status.PERMISSION_DENIED:
    case Status.FAILED_PRECONDITION:
    case Status.OUT_OF_RANGE:
    case Status.RESOURCE_EXHAUSTED:
    case Status.UNIMPLEMENTED:
      return { type: 'refused', code, message };
    default:
      return { type: 'unknown', code, message };
  }
}

function describe(outcome: Outcome): string {
  if (outcome.type === 'ok') return 'ok';
  // The details of a quota error would create a coverage counter for every usage figure.
  const quotaError = Object.values(QuotaError).find((start) => outcome.message.startsWith(start));
  return `${outcome.type} ${outcome.code} ${quotaError ?? outcome.message}`;
}
