/**
 * The api room: answers Calls with etcd's meaning, whatever protocol they came by.
 *
 * `open` finds the method, asks the gate whether this member may serve it now and the caller ask
 * it, and hands the call to its handler. A handler validates, then proposes or reads through the
 * replica, and answers.
 */
import {
  type CallHandler,
  type RequestHeaders,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type UnaryHandler,
  decodeUtf8,
  rejectCall,
  sendFramed,
} from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import {
  ElectionService,
  LockService,
  METHODS,
  METHOD_ROWS,
  MaintenanceService,
} from '@conclave/wire';
import { admit } from './admission.js';
import { ApiContext } from './context.js';
import { type ApiErrorCode, failureOf } from './error-table.js';
import type { ApiOptions, ApiPorts } from './options.js';
import { type OpenStream, SERVED, type Served } from './served.js';
import { LeaderLoss } from './stream-gate.js';
import { UnaryCall } from './unary.js';
import { entranceOf } from './whole/entrance.js';

const SERVICES: ReadonlySet<string> = new Set(METHODS.map((method) => method.service));

/** What reads or writes the store. */
const OF_THE_STORE: ReadonlySet<string> = new Set(
  METHOD_ROWS.filter((row) => {
    const isHash = row.path === MaintenanceService.hash.path;
    return row.right === 'keys' || isHash || row.path === MaintenanceService.hashKV.path;
  }).map((row) => row.path),
);

/** Calls that may stay open for longer than the TTL of a token. */
const LONG_LIVED: ReadonlySet<string> = new Set([
  ...METHOD_ROWS.filter((row) => row.rule.kind === 'stream').map((row) => row.path),
  LockService.lock.path,
  ElectionService.campaign.path,
]);

export class Api implements CallHandler {
  readonly #api: ApiContext;
  readonly #leaderLoss: LeaderLoss;

  constructor(options: ApiOptions, ports: ApiPorts) {
    this.#api = new ApiContext(options, ports);
    this.#leaderLoss = new LeaderLoss(ports.replica);
  }

  open(call: ServerCall): ServerCallEvents {
    const { method } = call.headers;
    const served = SERVED.get(method);
    if (served === undefined) {
      return rejectCall(call, Status.UNIMPLEMENTED, unknownMethodText(method));
    }
    const refusal = this.#gate(call.headers, served);
    if (refusal !== null) {
      const failure = failureOf(refusal);
      return rejectCall(call, failure.code, failure.message);
    }
    const { access } = this.#api;
    if (!access.isOn && !access.isLoading) return this.#begin(served, call);
    return admit(this.#api, served.row, call, (admitted) => this.#beginAdmitted(served, admitted));
  }

  /** Runs background work. Call it periodically, from the moment when the member has caught up. */
  poll(): void {
    this.#api.tokenSync.poll();
  }

  unary(head: RequestHeaders): UnaryHandler | null {
    return entranceOf(this.#api, head);
  }

  #beginAdmitted(served: Served, call: ServerCall): ServerCallEvents {
    const { access, tokenSync } = this.#api;
    const token = LONG_LIVED.has(served.row.path) ? access.simpleToken(call.headers) : undefined;
    if (token === undefined) return this.#begin(served, call);
    const tracked = new TrackedCall(call);
    tracked.onEnd(tokenSync.hold(token));
    return tracked.events(this.#begin(served, tracked));
  }

  #begin(served: Served, call: ServerCall): ServerCallEvents {
    if (served.unary !== null) {
      return new UnaryCall(this.#api, call, served);
    }
    return this.#openStream(served.stream, call);
  }

  /** Whether this member may serve the call now, in etcd's order of checks. */
  #gate(head: RequestHeaders, served: Served): ApiErrorCode | null {
    const { replica } = this.#api;
    if (head.timeoutMs !== null && head.timeoutMs <= 0) return 'deadline';
    if (replica.isLearner && !served.row.onLearner) return 'not-for-learner';
    if (!isUtf8(head.metadata.get('client-api-version'))) return 'invalid-client-api-version';
    const barred = this.#importBars(served);
    if (barred !== null) return barred;
    const needsLeader = head.metadata.get('hasleader') === 'true';
    return needsLeader && !replica.hasUsableLeader ? 'no-leader' : null;
  }

  /** A copy that is not whole has nothing to read; while it follows, leases are renewed at its source. */
  #importBars({ row }: Served): ApiErrorCode | null {
    const phase = this.#api.replica.machine.importPhase;
    if (phase === 'none') return null;
    if (phase === 'copying') return OF_THE_STORE.has(row.path) ? 'import-copying' : null;
    return row.rule.shape === 'keepalive' ? 'importing' : null;
  }

  #openStream(Stream: OpenStream, call: ServerCall): ServerCallEvents {
    if (call.headers.metadata.get('hasleader') !== 'true') return new Stream(this.#api, call);
    const tracked = new TrackedCall(call);
    const stream = new Stream(this.#api, tracked);
    tracked.onEnd(this.#leaderLoss.watch(() => stream.lost()));
    return tracked.events(stream);
  }
}

/** A call that runs a cleanup function when either side ends it. */
class TrackedCall implements ServerCall {
  readonly #call: ServerCall;
  #cleanup: Cancel | null = null;
  #over = false;

  constructor(call: ServerCall) {
    this.#call = call;
  }

  get headers(): RequestHeaders {
    return this.#call.headers;
  }

  onEnd(cleanup: Cancel): void {
    if (this.#over) cleanup();
    else this.#cleanup = cleanup;
  }

  /** Wraps the handler's events to detect cancellation by the client. */
  events(stream: ServerCallEvents): ServerCallEvents {
    return {
      message: (bytes) => stream.message(bytes),
      halfClosed: () => stream.halfClosed(),
      drained: () => stream.drained(),
      cancelled: () => {
        this.#finish();
        stream.cancelled();
      },
    };
  }

  send(message: Uint8Array): boolean {
    return this.#call.send(message);
  }

  sendFramed(framed: Uint8Array, count: number): boolean {
    return sendFramed(this.#call, framed, count);
  }

  end(code: StatusCode, message: string): void {
    this.#finish();
    this.#call.end(code, message);
  }

  pauseInput(): void {
    this.#call.pauseInput();
  }

  resumeInput(): void {
    this.#call.resumeInput();
  }

  #finish(): void {
    this.#over = true;
    this.#cleanup?.();
    this.#cleanup = null;
  }
}

/** Metadata as a byte string: are its bytes UTF-8? */
function isUtf8(text: string | undefined): boolean {
  if (text === undefined) return true;
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c > 0xff) return true; // Decoded by the transport already.
    bytes[i] = c;
  }
  return !decodeUtf8(bytes).includes('\ufffd');
}

/** The texts of gRPC's own refusals. */
function unknownMethodText(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash <= 0 || !path.startsWith('/')) return `malformed method name: ${JSON.stringify(path)}`;
  const service = path.slice(1, slash);
  if (!SERVICES.has(service)) return `unknown service ${service}`;
  return `unknown method ${path.slice(slash + 1)} for service ${service}`;
}
