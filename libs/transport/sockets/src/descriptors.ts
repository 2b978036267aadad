/**
 * Connections take file descriptors, and so do the files of a store: a process that has none left for its log
 * must end. So connections are refused while the process still has some.
 *
 * Counting open files reads a directory, so it is done only where connections are many, and then for
 * every few of them.
 */

/** The file descriptors of this process. */
export interface OpenFiles {
  /** How many it may have; 0 if that is not known. */
  readonly max: number;
  /** How many it has now. */
  open(): number;
}

/** What clients leave to the process; etcd keeps as many. */
const KEPT = 150;
/** Members and gateways may use half of that: they must get in when clients no longer do. */
const KEPT_BY_PEERS = 75;
/** Connections that may come between two counts. */
const UNCOUNTED_MAX = 16;
const COUNT_MS = 1000;

export class Descriptors {
  readonly #files: OpenFiles;
  readonly #max: number;
  readonly #limit: number;
  #counted = 0;
  #countedMs = Number.NEGATIVE_INFINITY;
  #since = 0;

  constructor(files: OpenFiles, isForPeers: boolean) {
    this.#files = files;
    this.#max = files.max;
    this.#limit = this.#max - (isForPeers ? KEPT_BY_PEERS : KEPT);
  }

  /** May one more connection stay, where this listener has `sockets`? */
  allows(sockets: number, nowMs: number): boolean {
    if (this.#max === 0 || sockets * 4 < this.#max) return true;
    if (this.#since++ >= UNCOUNTED_MAX || nowMs - this.#countedMs >= COUNT_MS) {
      this.#counted = this.#files.open();
      this.#countedMs = nowMs;
      this.#since = 1;
    }
    return this.#counted + this.#since <= this.#limit;
  }

  /** What the operator is told when it does not. */
  text(): string {
    return (
      `refusing new connections: ${this.#counted} of ${this.#max} file descriptors are in use, and the rest ` +
      'are reserved; raise the open file limit (ulimit -n, LimitNOFILE=)'
    );
  }
}
