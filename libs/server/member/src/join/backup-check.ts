import type { Clock } from '@conclave/base';

/** Limits the requests that a waiting member sends to the store. */
const REPEAT_MS = 5_000;

export interface BackupCheckPorts {
  readonly clock: Clock;
  /**
   * Reads the configured backups. Returns the point that a new cluster starts from, null for an empty
   * cluster, or the reason why no cluster may be created.
   */
  chooseRestorePoint(done: (point: string | null | Error) => void): void;
}

/**
 * What this member's backups allow a new cluster to start from. They are read in the background, so
 * that an unresponsive store does not keep the member from finding a running cluster.
 */
export class BackupCheck {
  /** The last result of `chooseRestorePoint`. */
  result: string | null | Error = new Error('the backup store has not responded yet');
  readonly #ports: BackupCheckPorts;
  #nextMs = 0;

  constructor(ports: BackupCheckPorts) {
    this.#ports = ports;
  }

  /** Reads the backups again, unless a read is in flight or has just finished. */
  poll(): void {
    if (this.#ports.clock.monotonicMs() >= this.#nextMs) this.read(() => undefined);
  }

  read(done: () => void): void {
    this.#nextMs = Number.POSITIVE_INFINITY;
    this.#ports.chooseRestorePoint((result) => {
      this.result = result;
      this.#nextMs = this.#ports.clock.monotonicMs() + REPEAT_MS;
      done();
    });
  }
}
