/**
 * Which calls of this member were slow. Writes, reads of keys, and the rest do not push each other out: who
 * looks for a slow write finds it, however many large listings there were.
 *
 * Streams are none of them, nor what takes its time by nature: waiting for a lock, or for an
 * election to be won. Whoever looks how the cluster is does not want to see themselves, so what pages and
 * tools ask for that is left out, too, and what gateways and members ask for themselves.
 */
import type { RequestHeaders, StatusCode } from '@conclave/base';
import type { Origin, ReplicaView } from '@conclave/replica';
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
import type { Access } from '../access.js';
import { firstKeyOf } from './first-key.js';
import { Slowest } from './slowest.js';
import { type CallMoments, whereItWaited } from './where-it-waited.js';

const US_PER_MS = 1_000;
const NAME_LENGTH_MAX = 256;

export interface FinishedCall extends CallMoments {
  readonly head: RequestHeaders;
  readonly row: MethodRow;
  readonly origin: Origin;
  readonly request: Uint8Array;
}

/** Beside service Insight. */
const LOOKS: ReadonlySet<string> = new Set([
  AuthService.authStatus.path,
  ClusterService.memberList.path,
  MaintenanceService.status.path,
]);
const LONG_BY_NATURE: ReadonlySet<string> = new Set([
  LockService.lock.path,
  ElectionService.campaign.path,
]);

export class SlowCalls {
  /** Milliseconds since 1970. */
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

  /** False for all but a few; on the path of every request. */
  mayBeSlow(row: MethodRow, tookMs: number, nowMs: number): boolean {
    const kind = this.#kindOf(row);
    return tookMs > kind.floorMs || nowMs >= kind.endMs;
  }

  /** Records a finished call if it is among the slowest of its kind. */
  keepIfSlow(call: FinishedCall, tookMs: number, code: StatusCode, answerBytes: number): void {
    const { path, service, right } = call.row;
    if (LONG_BY_NATURE.has(path) || LOOKS.has(path) || right === 'inside') return;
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
      phases: whereItWaited(call, endMs, timeline, isLeader),
      stalledUs: Math.round(timeline.stalledMs(call.startMs, endMs) * US_PER_MS),
      stalledBeforeUs: Math.round(timeline.stalledBeforeMs(call.startMs) * US_PER_MS),
    });
  }

  #username({ head, request }: FinishedCall): string {
    // A login has no token yet, so the name comes from the request.
    if (head.method === AuthService.authenticate.path) return loginName(request);
    const caller = this.#access.callerOf(head);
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
    return AuthenticateRequest.decode(request).name.slice(0, NAME_LENGTH_MAX);
  } catch (error) {
    if (error instanceof DecodeError) return '';
    throw error;
  }
}
