/**
 * Finds the longest event-loop delay of a Conclave member. The member's histogram has one sample per
 * second, which is the maximum of that second. Its buckets are coarse, so this monitor reads the histogram
 * once per second and also uses the increase of its sum. The result is an upper bound of the samples.
 */
import { get } from '../member-http.mjs';
import { loopDelays } from '../resource-usage.mjs';
import type { Member } from './cluster.js';

const POLL_MS = 1_000;
const SUM = /^conclave_event_loop_delay_seconds_sum (\S+)$/m;

export class StallMonitor {
  /** Null until the member has reported the metric. */
  longestMs: number | null = null;
  readonly #member: Member;
  readonly #timer = setInterval(() => void this.poll(), POLL_MS);
  #last = { pid: 0, sum: 0, counts: [] as number[] };

  constructor(member: Member) {
    this.#member = member;
  }

  async poll(): Promise<void> {
    const { pid, address } = this.#member;
    const { body } = await get(`http://127.0.0.1:${address.port}/metrics`);
    const sum = Number(SUM.exec(body)?.[1]);
    if (Number.isNaN(sum) || pid !== this.#member.pid) return;
    const last = pid === this.#last.pid ? this.#last : { sum: 0, counts: [] };
    if (sum < last.sum) return;
    const buckets = loopDelays(body);
    const added = buckets.map(({ count }, i) => count - (last.counts[i] ?? 0));
    // The buckets are cumulative. The bound of the last one, +Inf, is parsed as NaN.
    const bound = buckets[added.indexOf(added.at(-1)!)]!.le || Infinity;
    this.longestMs = Math.max(this.longestMs ?? 0, 1_000 * Math.min(bound, sum - last.sum));
    this.#last = { pid, sum, counts: buckets.map(({ count }) => count) };
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
