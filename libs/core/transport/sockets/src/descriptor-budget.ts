/** The file descriptors of this process. */
export interface OpenFiles {
  /** The limit, or 0 if it is unknown. */
  readonly max: number;
  /** Returns the number in use. */
  open(): number;
}

/** Descriptors that clients may not use. etcd reserves the same number. */
const RESERVED = 150;
/** Members and gateways may use half of the reserve, so they can connect when clients cannot. */
const RESERVED_FROM_PEERS = 75;
/** The share of the free descriptors that one of several listeners may use before it counts again. */
const UNCOUNTED_SHARE = 1 / 4;
const COUNT_MS = 1000;

/**
 * Refuses connections before they use up the file descriptors that the store needs, because a
 * process that cannot open its log must exit.
 *
 * Counting open files can take time in proportion to their number. It is therefore done once a
 * second, and a logarithmic number of times on the way to the limit. In between, the count is
 * adjusted by the listener's own connections.
 */
export class DescriptorBudget {
  readonly #files: OpenFiles;
  readonly #max: number;
  readonly #limit: number;
  #counted = 0;
  #countedMs = Number.NEGATIVE_INFINITY;
  #countedSockets = 0;

  constructor(files: OpenFiles, isForPeers: boolean) {
    this.#files = files;
    this.#max = files.max;
    this.#limit = this.#max - (isForPeers ? RESERVED_FROM_PEERS : RESERVED);
  }

  /** Whether a listener with `sockets` connections may accept another. */
  allows(sockets: number, nowMs: number): boolean {
    if (this.#max === 0 || sockets * 4 < this.#max) return true;
    const uncountedMax = Math.max(0, this.#limit - this.#counted) * UNCOUNTED_SHARE;
    if (sockets - this.#countedSockets > uncountedMax || nowMs - this.#countedMs >= COUNT_MS) {
      this.#counted = this.#files.open();
      this.#countedMs = nowMs;
      this.#countedSockets = sockets;
    }
    return this.#counted + sockets - this.#countedSockets < this.#limit;
  }

  /** The warning to log when a connection is refused. */
  warning(): string {
    return (
      `refusing new connections: ${this.#counted} of ${this.#max} file descriptors are in use, and the rest ` +
      'are reserved; raise the open file limit (ulimit -n, LimitNOFILE=)'
    );
  }
}
