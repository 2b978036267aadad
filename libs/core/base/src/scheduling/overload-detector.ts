/**
 * Detects *overload*: the server makes progress, but requests keep missing their deadlines. Requests are
 * rejected for their delay only then, so a load that can be served in time gets no error.
 *
 * HTTP clients send no deadline, and disconnect instead. If most callers leave like that, their mean
 * wait serves as the timeout of all requests.
 */
const MISSED_SHARE_MIN = 0.1;
/** Consecutive periods. A client that exits cancels many requests, but only once. */
const PERIODS_MIN = 3;
/** The weight of one period in `servedShare`. It rises slowly, so that the queue drains after an overload. */
const FALLING_GAIN = 0.25;
const RISING_GAIN = 0.04;
const OVERLOAD_MS = 2_000;
/** The client's clock starts before the server has read the request. */
const DEADLINE_SHARE = 0.75;
/** A caller that leaves sooner is not assumed to have timed out. */
const PATIENCE_MS_MIN = 750;
/** Rejections hide the callers' timeouts, so those are measured again after this time. */
const PATIENCE_VALID_MS = 10_000;
/** Timeouts within this factor count as equal, because a client sends the time that remains. */
const TIMEOUT_TOLERANCE = 1.25;

export class OverloadDetector {
  isOverloaded = false;
  /** How long callers wait, if that is less than their stated timeouts. */
  patienceMs = Number.POSITIVE_INFINITY;
  /** The part of the recent requests that was served. */
  servedShare = 1;
  /** The longest timeout of the requests that have failed since the failures began. */
  #missedTimeoutMs = 0;
  #periods = 0;
  #overloadedUntilMs = 0;
  #patienceUntilMs = 0;

  // The current period.
  served = 0;
  #missed = 0;
  #impatient = 0;
  #impatientSumMs = 0;

  /** Records that a caller has left after `waitedMs`. */
  abandoned(waitedMs: number, timeoutMs: number): void {
    if (waitedMs < timeoutMs * DEADLINE_SHARE) {
      if (waitedMs < PATIENCE_MS_MIN) return;
      this.#impatient++;
      this.#impatientSumMs += waitedMs;
    }
    this.missed(timeoutMs);
  }

  missed(timeoutMs: number): void {
    this.#missed++;
    this.#missedTimeoutMs = Math.max(this.#missedTimeoutMs, timeoutMs);
  }

  /** Missed short deadlines are no evidence that a request with a longer one will fail. */
  affects(timeoutMs: number): boolean {
    return this.isOverloaded && this.hasMissed(timeoutMs);
  }

  /** Whether a request with at least this timeout has failed recently. */
  hasMissed(timeoutMs: number): boolean {
    return timeoutMs <= this.#missedTimeoutMs * TIMEOUT_TOLERANCE;
  }

  endPeriod(nowMs: number, isProgressing: boolean): void {
    const ended = this.served + this.#missed;
    const change = (ended > 0 ? this.served / ended : 1) - this.servedShare;
    this.servedShare += change * (change < 0 ? FALLING_GAIN : RISING_GAIN);
    const isFailing = isProgressing && this.#missed > MISSED_SHARE_MIN * ended;
    this.#periods = isFailing ? this.#periods + 1 : 0;
    if (this.#periods >= (this.isOverloaded ? 1 : PERIODS_MIN)) {
      this.#overloadedUntilMs = nowMs + OVERLOAD_MS;
    }
    this.isOverloaded = nowMs < this.#overloadedUntilMs;
    if (!this.isOverloaded && !isFailing) this.#missedTimeoutMs = 0;
    if (this.isOverloaded && this.#impatient > this.served) {
      this.patienceMs = this.#impatientSumMs / this.#impatient;
      this.#patienceUntilMs = nowMs + PATIENCE_VALID_MS;
    } else if (!this.isOverloaded || nowMs >= this.#patienceUntilMs) {
      this.patienceMs = Number.POSITIVE_INFINITY;
    }
    this.served = this.#missed = this.#impatient = this.#impatientSumMs = 0;
  }
}
