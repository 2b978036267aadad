import { ACTIVE_MS } from './flow.js';

/** Lower rates, in entries per second, are housekeeping such as lease expiry. */
const RATE_MIN = 10;
/** The other members' clients are light below this rate, or below a third of this member's. */
const RATE_LIGHT = 1_000;
const LOCAL_FACTOR = 3;

/**
 * Detects light clients of other members. Every member applies every write, so the entries that are
 * not its own show the write rate of the rest of the cluster, without any additional message.
 */
export class RemoteClients {
  #appliedIndex = 0;
  #localEntries = 0;
  #localCost = 0;
  #lightUntilMs = 0;

  hasLightClient(nowMs: number): boolean {
    return nowMs < this.#lightUntilMs;
  }

  countLocal(cost: number): void {
    this.#localEntries++;
    this.#localCost += cost;
  }

  endPeriod(appliedIndex: number, periodMs: number, nowMs: number): void {
    const entries = appliedIndex - this.#appliedIndex - this.#localEntries;
    const rate = this.#appliedIndex === 0 ? 0 : (entries * 1_000) / periodMs;
    if (rate > RATE_LIGHT && entries * LOCAL_FACTOR > this.#localCost) this.#lightUntilMs = 0;
    else if (rate >= RATE_MIN) this.#lightUntilMs = nowMs + ACTIVE_MS;
    this.#appliedIndex = appliedIndex;
    this.#localEntries = 0;
    this.#localCost = 0;
  }
}
