/**
 * Checks quotas after every applied entry (I29). The first member to apply an entry updates a model
 * of all keys, from which the usage is recounted. Every member must then report that usage,
 * including after a crash or a snapshot, and no write may grow a prefix beyond a limit.
 */
import type { ByteString } from '@conclave/base';
import type { QuotaView } from '@conclave/statemachine';
import { QuotaLimits } from '@conclave/wire';
import { failSafety } from '../../failure.js';
import type { CommittedEvent } from './history.js';

interface ExpectedQuota {
  readonly prefix: ByteString;
  readonly limits: QuotaLimits;
  readonly bytes: number;
  readonly keys: number;
}

export class QuotaUsageChecker {
  /** The length of each key plus that of its value. */
  readonly #sizes = new Map<ByteString, number>();
  /** By log index. Consecutive entries share an array if nothing changed. */
  readonly #expected: (readonly ExpectedQuota[])[] = [[]];

  /** Records the next entry. `changed` is the member's state if the entry may change the quotas. */
  record(events: readonly CommittedEvent[], changed: QuotaView | null): void {
    for (const { type, key, kv } of events) {
      if (type === 'put') this.#sizes.set(key, key.length + kv.value.length);
      else this.#sizes.delete(key);
    }
    let quotas = this.#expected.at(-1) as readonly ExpectedQuota[];
    if (changed !== null) {
      quotas = changed.usage.list.map(({ prefix, limits }) => this.#recount(prefix, limits));
    } else if (events.length > 0) quotas = quotas.map((quota) => this.#afterWrite(quota, events));
    this.#expected.push(quotas);
  }

  /** Compares a member that has just applied `index`. Usage that is still being counted is skipped. */
  check(member: string, index: number, { usage }: QuotaView): void {
    const expected = this.#expected[index] as readonly ExpectedQuota[];
    const at = `${member} at index ${index}`;
    if (usage.list.length !== expected.length) {
      failSafety('I29', `${at} has ${usage.list.length} quotas instead of ${expected.length}`);
    }
    for (const { prefix, limits, bytes, keys } of expected) {
      const actual = usage.get(prefix);
      if (actual === null || settingsOf(actual.limits) !== settingsOf(limits)) {
        failSafety('I29', `${at} has other settings for ${prefix}`);
      }
      if (actual.countedTo === null && (actual.bytes !== bytes || actual.keys !== keys)) {
        const text = `${actual.bytes} bytes and ${actual.keys} keys instead of ${bytes} and ${keys}`;
        failSafety('I29', `${at} counts ${text} under ${prefix}`);
      }
    }
  }

  #afterWrite(before: ExpectedQuota, events: readonly CommittedEvent[]): ExpectedQuota {
    const { prefix, limits } = before;
    if (!events.some(({ key }) => key.startsWith(prefix))) return before;
    const after = this.#recount(prefix, limits);
    for (const [unit, limit] of [
      ['bytes', limits.maxBytes],
      ['keys', limits.maxKeys],
    ] as const) {
      if (limit > 0 && after[unit] > Math.max(limit, before[unit])) {
        failSafety('I29', `a write grew ${prefix} to ${after[unit]} ${unit}, above ${limit}`);
      }
    }
    return after;
  }

  #recount(prefix: ByteString, limits: QuotaLimits): ExpectedQuota {
    let [bytes, keys] = [0, 0];
    for (const [key, size] of this.#sizes) {
      if (!key.startsWith(prefix)) continue;
      bytes += size;
      keys++;
    }
    return { prefix, limits, bytes, keys };
  }
}

function settingsOf(limits: QuotaLimits): string {
  return QuotaLimits.encode(limits).join();
}
