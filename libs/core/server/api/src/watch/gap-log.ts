/** Logs the clients whose watches a revision gap has canceled, because some of them never watch again. */
import type { Probe, Revision } from '@conclave/base';

const PERIOD_MS = 60_000;
const CLIENTS_PER_PERIOD_MAX = 1_000;

export class GapLog {
  readonly #probe: Probe;
  readonly #logged = new Set<string>();
  #endMs = 0;

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  record(user: string, remote: string, start: Revision, nowMs: number): void {
    if (nowMs >= this.#endMs) {
      this.#logged.clear();
      this.#endMs = nowMs + PERIOD_MS;
    }
    const client = `${remote} ${user}`;
    if (this.#logged.has(client) || this.#logged.size >= CLIENTS_PER_PERIOD_MAX) return;
    this.#logged.add(client);
    this.#probe.log('warn', 'a revision gap canceled a watch', {
      user,
      remote,
      'start-revision': start,
      advice: 'restart this client, unless it lists its keys again after a compaction error',
    });
  }
}
