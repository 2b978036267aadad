/**
 * Detects an unreachable server with keepalive pings (gRFC A8).
 *
 * gRPC servers disconnect clients that ping too often: etcd allows one ping every 5 s while a call
 * is open, and otherwise one every 2 hours. The client therefore pings only while a call is open,
 * and no more often than grpc-go.
 */
import { timerMs } from '@conclave/base';

/** The minimum that gRPC clients enforce. */
export const PING_INTERVAL_MS_MIN = 10_000;

/** The monitored connection. */
export interface Pinger {
  readonly hasOpenCalls: boolean;
  ping(): void;
  /** Nothing was received between a ping and the time of the next one. */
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

  /** Starts the timer. Called once the connection is established. */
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
    // Timers run before sockets are read, so after a stall the ack may still be unread.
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
