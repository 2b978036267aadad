/**
 * Which calls of this member were slow. Writes, reads of keys, and the rest do not push each other out: who
 * looks for a slow write finds it, however many large listings there were.
 *
 * Streams are none of them, nor what takes its time by nature: waiting for a lock, or for an
 * election to be won. Whoever looks how the cluster is does not want to see themselves, so what pages and
 * tools ask for that is left out, too, and what gateways and members ask for themselves.
 */
import {
  AuthService,
  ClusterService,
  ElectionService,
  InsightService,
  KvService,
  LockService,
  MaintenanceService,
  type MethodRow,
  type SlowCall,
} from '@conclave/wire';
import { Slowest } from './slowest.js';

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

  constructor(sinceMs: number) {
    this.sinceMs = sinceMs;
  }

  /** False for all but a few; on the path of every request. */
  mayBeSlow(row: MethodRow, tookMs: number, nowMs: number): boolean {
    const kind = this.#kindOf(row);
    return tookMs > kind.floorMs || nowMs >= kind.endMs;
  }

  /** Where a call belongs that took so long; null: it is not among the slowest. */
  placeFor(row: MethodRow, tookMs: number, nowMs: number): Slowest | null {
    const { path, service, right } = row;
    if (LONG_BY_NATURE.has(path) || LOOKS.has(path) || right === 'inside') return null;
    if (service === InsightService.slow.service) return null;
    const kind = this.#kindOf(row);
    return kind.admits(tookMs, nowMs) ? kind : null;
  }

  all(nowMs: number): SlowCall[] {
    return [this.#writes, this.#reads, this.#others].flatMap((kind) => kind.all(nowMs));
  }

  #kindOf({ rule, service }: MethodRow): Slowest {
    if (rule.kind === 'write') return this.#writes;
    return service === KvService.range.service ? this.#reads : this.#others;
  }
}
