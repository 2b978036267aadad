/**
 * The files of one Raft log. `storage` implements this port on real files, and the simulator on a
 * model of a disk.
 *
 * A `done` callback runs exactly once, in a later event-loop iteration. An error is fatal and must
 * not be retried, because the disk's contents are unknown after a failed sync. Names are file names
 * in the log directory. The `Sync` methods are used only before the member starts serving.
 */
export interface DiskFailure {
  /** The errno name, such as `EIO` or `ENOSPC`. */
  readonly code: string;
  readonly message: string;
}

export type DiskDone = (failure: DiskFailure | null) => void;

export interface LogDisk {
  list(): readonly string[];
  size(name: string): number;
  /** Returns fewer bytes only at the end of the file. May reuse `into` if it is large enough. */
  readSync(name: string, offset: number, length: number, into?: Uint8Array): Uint8Array;
  /** An optional fast check for all zeros, because recovery scans whole segments. */
  areZero?(bytes: Uint8Array): boolean;
  /** Creates a zero-filled file. The file and its directory entry are durable on return. */
  createSync(name: string, bytes: number): void;
  /** Durable on return. */
  writeSync(name: string, offset: number, chunks: readonly Uint8Array[]): void;
  /**
   * Makes the file's contents durable. A killed process can leave readable writes that are not yet
   * durable, so recovery syncs before it relies on them. This does not repeat a write that has failed.
   */
  syncSync(name: string): void;
  removeSync(name: string): void;

  create(name: string, bytes: number, done: DiskDone): void;
  /** Lets a `create` in flight finish early. The file gets its full size, but may be slower to write. */
  expedite?(name: string): void;
  /**
   * Writes the chunks consecutively at `offset`, extending the file if necessary. The data is
   * durable when `done` receives null, and the chunks must not change until then. Only one write
   * per file may be in flight.
   */
  write(name: string, offset: number, chunks: readonly Uint8Array[], done: DiskDone): void;
  read(
    name: string,
    offset: number,
    length: number,
    done: (failure: DiskFailure | null, bytes: Uint8Array) => void,
  ): void;
  /**
   * Like `read`, but returns the bytes on the device instead of those in the page cache. A failure is
   * not fatal. Calls must not overlap.
   */
  readUncached(...parts: Parameters<LogDisk['read']>): void;
  /** Reports the files in use that another program has deleted or shortened. */
  findLost?(done: (failure: DiskFailure | null, names: readonly string[]) => void): void;
  /** The file may be lost already. May wait for a copy of the directory to finish. */
  remove(name: string, done: DiskDone): void;
  /**
   * Returns 0 unless another program has listed the directory and is copying it. The number changes with
   * every listing, so a file that is created while it stays the same is not part of the copy.
   */
  copyNumber?(): number;
  close(done: DiskDone): void;
}
