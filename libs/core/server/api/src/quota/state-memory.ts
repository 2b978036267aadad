/** Compares the replicated state with this member's memory, and reports what fills it. */
import { type Probe, escapeBytes, fromByteString } from '@conclave/base';
import {
  type MemoryLedger,
  MEMORY_WARNING_RATIO,
  MemoryGauge,
  STATE_SHARE_MAX,
} from '@conclave/memory';
import type { Machine, StateKind } from '@conclave/statemachine';
import { DominantPrefix } from './dominant-prefix.js';

const REPORT_MS = 1_000;
const WARNING_MS = 60_000;
/** The search for the owner begins before the warning, because it takes a while. */
const SEARCH_RATIO = 0.5;

/**
 * A compaction does not free the keys that its own revision deleted, and another needs a new revision. If
 * only such keys remain, no delete can create one, so the member has this much room for a put.
 */
const COMPACTED_ROOM = 1.06;

const ADVICE: Readonly<Record<StateKind, string>> = {
  versions: 'compact the history',
  keys: 'delete keys and compact the history',
  leases: 'revoke leases or let them expire',
  'v2-keys': 'delete v2 keys',
  'users-and-roles': 'delete users or roles',
};

type Ledger = Pick<MemoryLedger, 'stateShare' | 'refreshPlan'>;

export class StateMemory {
  readonly #machine: Machine;
  readonly #ledger: Ledger;
  readonly #probe: Probe;
  readonly #gauge: MemoryGauge;
  readonly #prefix = new DominantPrefix();
  #reportedMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(machine: Machine, ledger: Ledger, probe: Probe) {
    this.#machine = machine;
    this.#ledger = ledger;
    this.#probe = probe;
    this.#gauge = new MemoryGauge(probe, 'state');
  }

  /** Growth is refused at 1. */
  get ratio(): number {
    const { store, footprint } = this.#machine;
    const needsRevision =
      store.compactRevision === store.revision && store.index.size > store.keyCount;
    const shareMax = needsRevision ? COMPACTED_ROOM * STATE_SHARE_MAX : STATE_SHARE_MAX;
    return this.#ledger.stateShare(footprint) / shareMax;
  }

  get isLow(): boolean {
    return this.ratio >= MEMORY_WARNING_RATIO;
  }

  get logFields(): Readonly<Record<string, string>> {
    const kind = this.#kind;
    return { usage: this.#percent, kind, owner: this.#ownerOf(kind), advice: ADVICE[kind] };
  }

  refreshLimit(): void {
    this.#ledger.refreshPlan();
  }

  poll(nowMs: number): void {
    const isDue = nowMs - this.#reportedMs >= REPORT_MS;
    const { ratio } = this;
    if (ratio >= SEARCH_RATIO) this.#prefix.step(this.#machine.store.index, this.#kind, nowMs);
    if (!isDue) return;
    this.#reportedMs = nowMs;
    const kind = this.#kind;
    // Reading the metrics needs no permission.
    const isNamed = ratio >= SEARCH_RATIO && !this.#machine.auth.isEnforced;
    this.#gauge.set({ ratio, kind, owner: isNamed ? this.#ownerOf(kind) : '' });
    if (!this.isLow || nowMs - this.#warnedMs < WARNING_MS) return;
    this.#warnedMs = nowMs;
    this.#probe.log('warn', 'the stored data is filling the memory', this.logFields);
  }

  get #percent(): string {
    return `${Math.round(100 * this.ratio)}%`;
  }

  get #kind(): StateKind {
    const shares = this.#machine.footprints.map(({ kind, footprint }) => {
      return { kind, share: this.#ledger.stateShare(footprint) };
    });
    return shares.reduce((largest, one) => (one.share > largest.share ? one : largest)).kind;
  }

  #ownerOf(kind: StateKind): string {
    return escapeBytes(fromByteString(this.#prefix.of(kind)));
  }
}
