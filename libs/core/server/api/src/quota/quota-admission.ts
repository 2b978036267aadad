/**
 * Enforces the write rates and the reserve of the backend quota before a write is proposed. They
 * depend on this member's clock and disk, so they cannot be checked when the entry is applied.
 * Both apply only to puts, in either branch of a transaction.
 */
import { type ByteString, type Probe, Status, escapeBytes, toByteString } from '@conclave/base';
import { type PrefixUsage, putKeys } from '@conclave/mvcc';
import { effectivePriority } from '@conclave/statemachine';
import {
  type Priority,
  type PutRequest,
  QuotaError,
  type QuotaLimits,
  QuotaViolation,
  type TxnRequest,
} from '@conclave/wire';
import type { ReplicaView } from '@conclave/replica';
import type { Access } from '../auth/access.js';
import type { UnaryCall } from '../call/unary-call.js';
import { putCost, txnCost } from '../kv/validation.js';
import type { ApiPorts } from '../options.js';

/** kube-apiserver writes this key before each compaction, which is what frees the reserve. */
const KUBERNETES_COMPACTION_KEY = 'compact_rev_key';

type PutOrTxn =
  | { readonly type: 'put'; readonly request: PutRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest };

type Release = (isCancelled: boolean) => void;

const NO_TOKENS: Release = () => undefined;

export class QuotaAdmission {
  readonly rejections: QuotaRejections;
  readonly #ports: ApiPorts;
  readonly #access: Access;
  readonly #quotaBytes: number;
  /** Changing a quota replaces its limits, and so starts a full bucket. */
  readonly #rates = new WeakMap<QuotaLimits, WriteRate>();
  #isFreeingSpace = false;

  /** `quotaBytes` is the backend quota, or Infinity. */
  constructor(ports: ApiPorts, access: Access, quotaBytes: number) {
    this.#ports = ports;
    this.#access = access;
    this.#quotaBytes = quotaBytes;
    this.rejections = new QuotaRejections(ports.replica, ports.probe);
  }

  /** False if no quota exists, in which case callers can skip `admit`. */
  get isActive(): boolean {
    return this.#ports.replica.machine.quotas.usage.list.length > 0;
  }

  /** Returns the database size at which puts of this priority are rejected early, or null. */
  dbSizeLimit(priority: Priority): number | null {
    const share = this.#ports.replica.machine.quotas.spaceShare(priority);
    if (share === null || !Number.isFinite(this.#quotaBytes)) return null;
    return Math.floor(share * this.#quotaBytes);
  }

  /**
   * Returns null after ending the call if the write is rejected. An admitted write holds a token of
   * each of its rate limits until the call finishes or the result is called.
   */
  admit(call: UnaryCall, write: PutOrTxn): Release | null {
    const keys = putKeys(write);
    const limited = this.#rateLimited(keys);
    const costBytes = write.type === 'put' ? putCost(write.request) : txnCost(write.request);
    const isReserved = this.#isReserved(this.#lowestPriority(keys), costBytes);
    if (limited.size === 0 && !isReserved) return NO_TOKENS;
    // A write without permission fails later. It must not hold tokens or reveal the limits.
    const denial = this.#access.checkKeys(call.scope.headers, write.type, write.request);
    if (denial !== null) return NO_TOKENS;
    if (!isReserved) return this.#acquireTokens(call, limited);
    this.#rejectForReserve(call);
    return null;
  }

  /** Returns false after ending the call if a v2 write, which has normal priority, is rejected. */
  admitV2(call: UnaryCall, costBytes: number): boolean {
    if (!this.#isReserved('normal', costBytes)) return true;
    this.#rejectForReserve(call);
    return false;
  }

  #acquireTokens(call: UnaryCall, limited: ReadonlySet<PrefixUsage>): Release | null {
    const rates: WriteRate[] = [];
    for (const usage of limited) {
      const rate = this.#updatedRate(usage);
      if (!rate.hasToken) {
        this.rejections.rateLimited(call, usage);
        return null;
      }
      rates.push(rate);
    }
    for (const rate of rates) rate.acquire();
    const release: Release = (isCancelled) => {
      for (const rate of rates.splice(0)) rate.release(isCancelled);
    };
    call.onFinished(release);
    return release;
  }

  #rateLimited(keys: readonly ByteString[]): Set<PrefixUsage> {
    const tracker = this.#ports.replica.machine.quotas.usage;
    const limited = new Set<PrefixUsage>();
    for (const key of keys) {
      for (let usage = tracker.innermost(key); usage !== null; usage = usage.parent) {
        if (usage.limits.writesPerSecond > 0) limited.add(usage);
      }
    }
    return limited;
  }

  #updatedRate(usage: PrefixUsage): WriteRate {
    const { nowMs, machine } = this.#ports.replica;
    const { limits, writes } = usage;
    const rate = this.#rates.get(limits) ?? new WriteRate(limits.writesPerSecond, writes, nowMs);
    this.#rates.set(limits, rate);
    rate.update(writes, nowMs, machine.members.length);
    return rate;
  }

  #lowestPriority(keys: readonly ByteString[]): Priority {
    const { quotas } = this.#ports.replica.machine;
    let lowest: Priority = 'high';
    for (const key of keys) {
      if (key === KUBERNETES_COMPACTION_KEY) continue;
      const priority = effectivePriority(quotas.usage.innermost(key));
      if (priority === 'low') return priority;
      if (priority === 'normal') lowest = priority;
    }
    return lowest;
  }

  #isReserved(priority: Priority, costBytes: number): boolean {
    const limit = this.dbSizeLimit(priority);
    if (limit === null) return false;
    const { inUse } = this.#ports.sizeBytes();
    // A write that is larger than the reserve must not raise the NOSPACE alarm either.
    return inUse >= limit || inUse + costBytes >= this.#quotaBytes;
  }

  /** Also reclaims the space of pending compactions, as a write at the backend quota does. */
  #rejectForReserve(call: UnaryCall): void {
    this.rejections.reserved(call, this.#ports.sizeBytes().inUse, this.#quotaBytes);
    if (this.#isFreeingSpace) return;
    this.#isFreeingSpace = true;
    this.#ports.replica.freeSpace(() => void (this.#isFreeingSpace = false));
  }
}

const RECENT_MS = 60_000;

type Reason = 'bytes' | 'keys' | 'rate';

/** Ends the calls that quotas reject, and records the rejections for metrics and `List`. */
class QuotaRejections {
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

/**
 * One member's token bucket for the write rate of a prefix.
 *
 * Every member applies every write, so each bucket is debited for the writes of the whole cluster
 * and the members need no coordination. A member's own writes also hold a token while they are in
 * flight. All members may spend a full bucket at the same time; the buckets then go into debt, and
 * the average rate stays at the limit.
 */
export class WriteRate {
  readonly #perSecond: number;
  #tokens: number;
  #inFlight = 0;
  #appliedWrites: number;
  #updatedMs: number;

  constructor(perSecond: number, appliedWrites: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#tokens = perSecond;
    this.#appliedWrites = appliedWrites;
    this.#updatedMs = nowMs;
  }

  get hasToken(): boolean {
    return this.#tokens - this.#inFlight >= 1;
  }

  /**
   * Refills the bucket, which holds one second of writes, and debits the writes applied since the
   * last call. The debt is limited to what `members` full buckets can cause, because a member that
   * catches up applies old writes much faster than they were admitted.
   */
  update(appliedWrites: number, nowMs: number, members: number): void {
    const perSecond = this.#perSecond;
    const refill = (perSecond * (nowMs - this.#updatedMs)) / 1_000;
    const tokens = this.#tokens + refill - (appliedWrites - this.#appliedWrites);
    this.#tokens = Math.max(-perSecond * members, Math.min(perSecond, tokens));
    this.#appliedWrites = appliedWrites;
    this.#updatedMs = nowMs;
  }

  acquire(): void {
    this.#inFlight++;
  }

  /** A cancelled write may still be applied, so its token is not returned. */
  release(isCancelled: boolean): void {
    this.#inFlight--;
    if (isCancelled) this.#tokens--;
  }
}
