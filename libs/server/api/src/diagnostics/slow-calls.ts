/**
 * The slow-request log of this member. Writes, key reads and other calls are recorded separately,
 * so that many large reads cannot displace a slow write.
 *
 * It excludes streams, calls that wait by design (Lock and Campaign), monitoring calls, and the
 * internal calls of gateways and members.
 */
import { decodeUtf8, encodeUtf8, type RequestHeaders, type StatusCode } from '@conclave/base';
import type { RequestOrigin, ReplicaView } from '@conclave/replica';
import {
  AuthService,
  AuthenticateRequest,
  DecodeError,
  ClusterService,
  ElectionService,
  InsightService,
  KvService,
  LockService,
  MaintenanceService,
  type MethodRow,
  type SlowCall,
} from '@conclave/wire';
import type { Access } from '../auth/access.js';
import { firstKeyOf } from './first-key.js';
import { Slowest } from './slowest.js';
import { type CallTiming, callPhases } from './call-phases.js';

const US_PER_MS = 1_000;
const NAME_LENGTH_MAX = 256;

export interface FinishedCall extends CallTiming {
  readonly headers: RequestHeaders;
  readonly row: MethodRow;
  readonly origin: RequestOrigin;
  readonly request: Uint8Array;
}

/** The monitoring calls outside the Insight service. */
const MONITORING_METHODS: ReadonlySet<string> = new Set([
  AuthService.authStatus.path,
  ClusterService.memberList.path,
  MaintenanceService.status.path,
]);
const BLOCKING_METHODS: ReadonlySet<string> = new Set([
  LockService.lock.path,
  ElectionService.campaign.path,
]);

export class SlowCalls {
  /** When recording began, in Unix milliseconds. */
  readonly sinceMs: number;
  readonly #writes = new Slowest();
  readonly #reads = new Slowest();
  readonly #others = new Slowest();
  readonly #replica: ReplicaView;
  readonly #access: Access;

  constructor(replica: ReplicaView, access: Access) {
    this.sinceMs = replica.clock.wallMs();
    this.#replica = replica;
    this.#access = access;
  }

  /** A cheap filter that runs for every request and is false for almost all. */
  mayBeSlow(row: MethodRow, tookMs: number, nowMs: number): boolean {
    const kind = this.#kindOf(row);
    return tookMs > kind.floorMs || nowMs >= kind.endMs;
  }

  /** Records a finished call if it is among the slowest of its kind. */
  keepIfSlow(call: FinishedCall, tookMs: number, code: StatusCode, answerBytes: number): void {
    const { path, service, permission } = call.row;
    if (BLOCKING_METHODS.has(path) || MONITORING_METHODS.has(path) || permission === 'internal')
      return;
    if (service === InsightService.slow.service) return;
    const endMs = call.startMs + tookMs;
    const kind = this.#kindOf(call.row);
    if (!kind.admits(tookMs, endMs)) return;
    const { timeline, clock, isLeader } = this.#replica;
    const { client, gateway } = call.origin;
    kind.add({
      timeMs: Math.round(clock.wallMs() - tookMs),
      method: path,
      ...firstKeyOf(path, call.request),
      user: this.#username(call),
      address: gateway === '' ? client : `${client} ${gateway}`,
      requestBytes: call.request.length,
      answerBytes,
      code,
      tookUs: Math.round(tookMs * US_PER_MS),
      phases: callPhases(call, endMs, timeline, isLeader),
      stalledUs: Math.round(timeline.stalledMs(call.startMs, endMs) * US_PER_MS),
      stalledBeforeUs: Math.round(timeline.stalledBeforeMs(call.startMs) * US_PER_MS),
    });
  }

  #username({ headers, request }: FinishedCall): string {
    // A login has no token yet, so the name comes from the request.
    if (headers.method === AuthService.authenticate.path) return loginName(request);
    const caller = this.#access.callerOf(headers);
    return typeof caller === 'string' ? '' : caller.username;
  }

  all(nowMs: number): SlowCall[] {
    return [this.#writes, this.#reads, this.#others].flatMap((kind) => kind.all(nowMs));
  }

  #kindOf({ rule, service }: MethodRow): Slowest {
    if (rule.kind === 'write') return this.#writes;
    return service === KvService.range.service ? this.#reads : this.#others;
  }
}

function loginName(request: Uint8Array): string {
  try {
    // A copy, because a slice of a string retains the whole string.
    const { name } = AuthenticateRequest.decode(request);
    return decodeUtf8(encodeUtf8(name.slice(0, NAME_LENGTH_MAX)));
  } catch (error) {
    if (error instanceof DecodeError) return '';
    throw error;
  }
}
