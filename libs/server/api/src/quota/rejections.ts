/** Ends the calls that quotas reject, and records the rejections for metrics and `List`. */
import { type Probe, Status, escapeBytes, toByteString } from '@conclave/base';
import type { PrefixUsage } from '@conclave/mvcc';
import type { ReplicaView } from '@conclave/replica';
import { QuotaError, QuotaViolation } from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';

const RECENT_MS = 60_000;

type Reason = 'bytes' | 'keys' | 'rate';

export class QuotaRejections {
  readonly #replica: ReplicaView;
  readonly #probe: Probe;
  readonly #lastMs = new WeakMap<PrefixUsage, Map<Reason, number>>();

  constructor(replica: ReplicaView, probe: Probe) {
    this.#replica = replica;
    this.#probe = probe;
  }

  /** Returns the limits of a prefix that rejected a request to this member in the last minute. */
  recent(usage: PrefixUsage): Reason[] {
    const sinceMs = this.#replica.nowMs - RECENT_MS;
    const last = [...(this.#lastMs.get(usage) ?? [])];
    return last.filter(([, atMs]) => atMs > sinceMs).map(([reason]) => reason);
  }

  /** `violation` is the encoded `QuotaViolation` of an apply result. */
  full(call: UnaryCall, violation: Uint8Array): void {
    const { prefix, countsKeys, limit, used, growth } = QuotaViolation.decode(violation);
    const unit = countsKeys ? 'keys' : 'bytes';
    const usage = this.#replica.machine.quotas.usage.get(toByteString(prefix));
    if (usage !== null) this.#record(usage, unit);
    const needed = countsKeys ? '' : `, and this write needs ${growth} more`;
    // Some clients retry RESOURCE_EXHAUSTED and then stop using the member for all keys.
    call.end(
      Status.FAILED_PRECONDITION,
      `${QuotaError.FULL} for prefix "${escapeBytes(prefix)}": ${used} of ${limit} ${unit} used${needed}; delete keys or raise the quota`,
    );
  }

  rateLimited(call: UnaryCall, usage: PrefixUsage): void {
    const { prefix, writesPerSecond } = usage.limits;
    this.#record(usage, 'rate');
    call.end(
      Status.RESOURCE_EXHAUSTED,
      `${QuotaError.RATE_LIMITED} for prefix "${escapeBytes(prefix)}": the limit is ${writesPerSecond} per second; retry later`,
    );
  }

  reserved(call: UnaryCall, usedBytes: number, quotaBytes: number): void {
    this.#probe.count('conclave_quota_rejected_total', 1, { prefix: '', reason: 'reserve' });
    call.end(
      Status.RESOURCE_EXHAUSTED,
      `${QuotaError.RESERVED} for higher-priority prefixes: ${usedBytes} of ${quotaBytes} bytes used; compact the history or delete keys`,
    );
  }

  #record(usage: PrefixUsage, reason: Reason): void {
    const last = this.#lastMs.get(usage) ?? new Map<Reason, number>();
    this.#lastMs.set(usage, last.set(reason, this.#replica.nowMs));
    this.#probe.count('conclave_quota_rejected_total', 1, { prefix: usage.label, reason });
  }
}
