/**
 * The timeouts of a server connection: missing SETTINGS, an incomplete frame, a stalled reader,
 * idleness and keepalive.
 */
import type { GrpcLimits } from '../limits.js';

/** The action that the connection must take. */
export type WatchdogAction =
  | 'nothing'
  | 'ping'
  | 'go-away'
  | 'dead'
  | 'no_settings'
  | 'slow_frame'
  | 'stalled_connection';

/** The connection state that `check` inspects. */
export interface ConnectionState {
  readonly hasSettings: boolean;
  /** A header block or a frame other than DATA is incomplete. */
  readonly isInsideFrame: boolean;
  /** Distinguishes one slow frame from a series of frames. */
  readonly framesCompleted: number;
  readonly callCount: number;
  /** The whole connection is blocked, not just one stream. */
  readonly isBlocked: boolean;
  /** The bytes queued in calls, and the total that the socket has sent. */
  readonly queuedBytes: number;
  readonly sentBytes: number;
}

export class Watchdog {
  readonly #limits: GrpcLimits;
  readonly #openedMs: number;
  #hasReceived = true;
  #receivedMs: number;
  #framesSeen = -1;
  #insideMs = -1;
  #wasBusy = false;
  #busyMs: number;
  #pingMs = -1;
  #sentBytes = 0;
  #sentMs: number;

  constructor(limits: GrpcLimits, nowMs: number) {
    this.#limits = limits;
    this.#openedMs = nowMs;
    this.#receivedMs = nowMs;
    this.#busyMs = nowMs;
    this.#sentMs = nowMs;
  }

  /** Records that bytes were received. */
  onReceived(): void {
    this.#hasReceived = true;
  }

  /** Records that a call ended, so the connection was not idle. */
  used(): void {
    this.#wasBusy = true;
  }

  check(nowMs: number, state: ConnectionState): WatchdogAction {
    const limits = this.#limits;
    if (this.#hasReceived) {
      this.#hasReceived = false;
      this.#receivedMs = nowMs;
      this.#pingMs = -1;
    }
    if (state.callCount > 0 || this.#wasBusy) this.#busyMs = nowMs;
    this.#wasBusy = false;
    if (!state.hasSettings && nowMs - this.#openedMs > limits.settingsMs) return 'no_settings';
    if (this.#isFrameOverdue(nowMs, state)) return 'slow_frame';
    if (this.#isStalled(nowMs, state)) return 'stalled_connection';
    if (limits.idleMs > 0 && nowMs - this.#busyMs > limits.idleMs) return 'go-away';
    return this.#keepAlive(nowMs);
  }

  #isFrameOverdue(nowMs: number, state: ConnectionState): boolean {
    if (!state.isInsideFrame) this.#insideMs = -1;
    else if (this.#insideMs < 0 || state.framesCompleted !== this.#framesSeen)
      this.#insideMs = nowMs;
    this.#framesSeen = state.framesCompleted;
    return this.#insideMs >= 0 && nowMs - this.#insideMs > this.#limits.frameMs;
  }

  #isStalled(nowMs: number, state: ConnectionState): boolean {
    if (
      !state.isBlocked ||
      state.sentBytes !== this.#sentBytes ||
      state.queuedBytes <= this.#limits.stalledQueueBytes
    ) {
      this.#sentBytes = state.sentBytes;
      this.#sentMs = nowMs;
    }
    return nowMs - this.#sentMs > this.#limits.stalledMs;
  }

  #keepAlive(nowMs: number): WatchdogAction {
    const { keepaliveIntervalMs, keepaliveTimeoutMs } = this.#limits;
    if (keepaliveIntervalMs <= 0 || keepaliveTimeoutMs <= 0) return 'nothing';
    if (this.#pingMs >= 0) return nowMs - this.#pingMs > keepaliveTimeoutMs ? 'dead' : 'nothing';
    if (nowMs - this.#receivedMs < keepaliveIntervalMs) return 'nothing';
    this.#pingMs = nowMs;
    return 'ping';
  }
}
