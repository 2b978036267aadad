/**
 * Keeps a command that reconnects, such as `watch`, from failing silently. Until a server has responded,
 * it changes nothing, because the command then tries every endpoint, and reports the error itself.
 */
import { Status, type StatusCode } from '@conclave/base';
import { isRevokedRejection } from '@conclave/grpc-client';

export class ReconnectMonitor {
  readonly #endpointCount: number;
  readonly #warn: (text: string) => void;
  /** Streams that have failed since the last response. Null before the first response. */
  #failures: number | null = null;

  constructor(endpointCount: number, warn: (text: string) => void) {
    this.#endpointCount = endpointCount;
    this.#warn = warn;
  }

  responded(): void {
    this.#failures = 0;
  }

  /** Returns the status to report for a call that has ended. */
  ended(code: StatusCode, message: string, hasDeadline: boolean): StatusCode {
    if (this.#failures === null || code !== Status.UNAVAILABLE) return code;
    // No retry loop repeats this status.
    if (isRevokedRejection(message)) return Status.PERMISSION_DENIED;
    // A server closes the connection of an expired or untrusted certificate without a reason, as in an
    // outage. A failover is not reported: the lost stream and one attempt for each endpoint must fail.
    if (!hasDeadline && ++this.#failures === this.#endpointCount + 1)
      this.#warn(`Warning: cannot reconnect to any endpoint, still trying: ${message}`);
    return code;
  }
}
