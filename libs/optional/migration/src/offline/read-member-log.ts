/**
 * Reads the entries of a member's Raft log for `conclavectl log dump`. It takes no lock and
 * modifies nothing, so the member can be running.
 */
import { type DumpedEntry, dumpLog } from '@conclave/log';
import { readMemberFilesSync } from '@conclave/storage';
import { FrozenLogDisk } from '@conclave/storage/inspect';

/** A running member may replace its log between two reads. */
const ATTEMPTS = 3;

export interface MemberLogOptions {
  readonly dataDir: string;
  /** The first and the last index to visit, inclusive. */
  readonly from: number;
  readonly to: number;
  /** Includes entries that a later leader overwrote. */
  readonly all: boolean;
}

/** Visits the entries up to the first error. Returns that error's message, or null. */
export function readMemberLog(
  options: MemberLogOptions,
  visit: (entry: DumpedEntry) => void,
): string | null {
  for (let left = ATTEMPTS - 1; ; left--) {
    let disk: FrozenLogDisk;
    let files: ReturnType<typeof readMemberFilesSync>;
    try {
      files = readMemberFilesSync(options.dataDir);
      disk = new FrozenLogDisk(files.logDirectory);
    } catch (error) {
      // Both a `ConclaveError` and a file system error have a code.
      if ((error as NodeJS.ErrnoException).code === undefined) throw error;
      return (error as Error).message;
    }
    const dump = (each: typeof visit) =>
      dumpLog(disk, files.identity, files.current.firstSegment, each);
    try {
      const survivors = new Survivors();
      const verified = dump((entry) => survivors.add(entry.index));
      if (!verified.ok && left > 0) continue;
      let ordinal = 0;
      const printed = dump((entry) => {
        const shown = survivors.has(entry.index, ordinal++) || options.all;
        if (shown && entry.index >= options.from && entry.index <= options.to) visit(entry);
      });
      return printed.ok ? null : printed.message;
    } finally {
      disk.closeSync();
    }
  }
}

/** Tracks which of the entries with the same index was written last. */
class Survivors {
  #first = 0;
  readonly #ordinals: number[] = [];
  #count = 0;

  add(index: number): void {
    if (this.#ordinals.length === 0) this.#first = index;
    // An entry replaces all earlier entries from its index on.
    this.#ordinals.length = Math.max(0, index - this.#first);
    if (index < this.#first) this.#first = index;
    this.#ordinals.push(this.#count++);
  }

  has(index: number, ordinal: number): boolean {
    return this.#ordinals[index - this.#first] === ordinal;
  }
}
