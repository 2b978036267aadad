/**
 * Reads the entries of a member's Raft log for `conclavectl log dump`. It takes no lock and
 * modifies nothing, so the member can be running.
 */
import { ConclaveError } from '@conclave/base';
import { type DumpedEntry, type LogIdentity, dumpLog } from '@conclave/log';
import { readMemberFilesSync } from '@conclave/storage';
import { FrozenLogDisk } from './frozen-log-disk.js';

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

interface Opened {
  readonly disk: FrozenLogDisk;
  readonly identity: LogIdentity;
  readonly firstSegment: number;
}

/** Visits the entries up to the first error. Returns that error's message, or null. */
export function readMemberLog(
  options: MemberLogOptions,
  visit: (entry: DumpedEntry) => void,
): string | null {
  for (let left = ATTEMPTS - 1; ; left--) {
    let opened: Opened;
    try {
      opened = open(options.dataDir);
    } catch (error) {
      return textOf(error);
    }
    try {
      const survivors = new Survivors();
      const verified = dump(opened, (entry) => survivors.add(entry.index));
      if (!verified.ok && left > 0) continue;
      let ordinal = 0;
      const printed = dump(opened, (entry) => {
        const shown = survivors.has(entry.index, ordinal++) || options.all;
        if (shown && entry.index >= options.from && entry.index <= options.to) visit(entry);
      });
      return printed.ok ? null : printed.message;
    } finally {
      opened.disk.closeSync();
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

function dump(
  { disk, identity, firstSegment }: Opened,
  entry: (entry: DumpedEntry) => void,
): ReturnType<typeof dumpLog> {
  return dumpLog(disk, identity, firstSegment, entry);
}

function open(dataDir: string): Opened {
  const { identity, current, logDirectory } = readMemberFilesSync(dataDir);
  const disk = new FrozenLogDisk(logDirectory);
  return { disk, identity, firstSegment: current.firstSegment };
}

function textOf(error: unknown): string {
  if (error instanceof ConclaveError || (error as NodeJS.ErrnoException).code !== undefined) {
    return (error as Error).message;
  }
  throw error;
}
