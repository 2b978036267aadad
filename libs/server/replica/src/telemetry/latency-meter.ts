/** `recentMs` is dominated by about this many samples. */
const RECENT_SAMPLES = 256;

/** Running totals of a latency. The difference between two readings gives the mean between them. */
export class LatencyMeter {
  count = 0;
  totalMs = 0;
  /** An exponentially weighted moving average. 0 before the first sample. */
  recentMs = 0;

  record(ms: number): void {
    this.count++;
    this.totalMs += ms;
    this.recentMs += (ms - this.recentMs) / Math.min(this.count, RECENT_SAMPLES);
  }
}
