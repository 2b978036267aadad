/**
 * Whether the server at the other end of a connection is still there: only an unanswered ping tells that a
 * peer was cut off.
 *
 * A server of gRPC ends connections that ping it too often (GOAWAY `too_many_pings`): etcd takes one every
 * 5 s while a call is open, and one in 2 hours while none is. So there is a ping only while somebody waits
 * for an answer, and never more often than Go's client pings (grpc's A8, "client-side keepalive").
 */
import { timerMs } from '@conclave/base';

/** What gRPC's clients raise a shorter interval to. */
export const PING_INTERVAL_MS_MIN = 10_000;

/** Whom the pings are for. */
export interface Pinger {
  readonly hasOpenCalls: boolean;
  ping(): void;
  /** A ping was not answered before the next was due. */
  onPingTimeout(): void;
}

export class ClientKeepalive {
  readonly #pinger: Pinger;
  readonly #intervalMs: number;
  #timer: NodeJS.Timeout | null = null;
  #hasReceived = true;

  constructor(pinger: Pinger, intervalMs: number) {
    this.#pinger = pinger;
    this.#intervalMs = Math.max(PING_INTERVAL_MS_MIN, intervalMs);
  }

  /** From the moment the connection is up. */
  start(): void {
    this.#timer = setInterval(() => this.#tick(), timerMs(this.#intervalMs));
    this.#timer.unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  onReceived(): void {
    this.#hasReceived = true;
  }

  #tick(): void {
    // After a pause of ours the answer may be there, and is read only after timers.
    if (!this.#hasReceived) setImmediate(() => this.#checkTimeout());
    else if (this.#pinger.hasOpenCalls) {
      this.#hasReceived = false;
      this.#pinger.ping();
    }
  }

  #checkTimeout(): void {
    if (!this.#hasReceived && this.#timer !== null) this.#pinger.onPingTimeout();
  }
}
