/**
 * Limits concurrent reads, and combines the equal ones that wait for a slot. Hosts take turns at free slots.
 *
 * Invariants: a reader joins only a read that has not started, so the result is linearizable for each
 * reader. A read continues exactly as long as it has a reader.
 */

export interface SharingReader<Reader> {
  /** The client's address without its port. Readers without one count as one host. */
  readonly clientHost?: string;
  /** Belongs to `SharedReads`, which sets it until the reader leaves or its read finishes. */
  sharedRead: SharedRead<Reader> | null;
}

export interface SharedRead<Reader> {
  readonly group: ReadGroup<Reader>;
  readonly name: string;
  /** In arrival order. */
  readonly readers: Set<Reader>;
  /** Stops the work. It is called if the last reader leaves. */
  cancel: (() => void) | null;
}

interface ReadGroup<Reader> {
  readonly name: string;
  running: number;
  /** Oldest first. */
  readonly waiting: Map<string, SharedRead<Reader>>;
  /** The readers of the waiting reads, by host. The first reader of the first host is next. */
  readonly hosts: Map<string | undefined, Set<Reader>>;
}

export class SharedReads<Reader extends SharingReader<Reader>> {
  readonly #slots: number;
  readonly #run: (read: SharedRead<Reader>) => void;
  readonly #groups = new Map<string, ReadGroup<Reader>>();

  /** Each group has `slots`. A read occupies one from `run` until `finish`, or until it has no reader. */
  constructor(slots: number, run: (read: SharedRead<Reader>) => void) {
    this.#slots = slots;
    this.#run = run;
  }

  /** Reports whether a new read of the group would start at once. */
  hasSlot(groupName: string): boolean {
    return (this.#groups.get(groupName)?.running ?? 0) < this.#slots;
  }

  /** Readers with the same two names must have equal requests and equal credentials. */
  join(reader: Reader, groupName: string, name = ''): void {
    let group = this.#groups.get(groupName);
    if (group === undefined) {
      group = { name: groupName, running: 0, waiting: new Map(), hosts: new Map() };
      this.#groups.set(groupName, group);
    }
    const read = group.waiting.get(name) ?? { group, name, readers: new Set(), cancel: null };
    read.readers.add(reader);
    reader.sharedRead = read;
    if (group.running < this.#slots) return this.#start(read);
    group.waiting.set(name, read);
    const ofHost = group.hosts.get(reader.clientHost) ?? new Set();
    group.hosts.set(reader.clientHost, ofHost.add(reader));
  }

  leave(reader: Reader): void {
    const read = reader.sharedRead;
    if (read === null) return;
    reader.sharedRead = null;
    read.readers.delete(reader);
    this.#dequeue(read.group, reader);
    if (read.readers.size > 0) return;
    const { group, name } = read;
    if (group.waiting.get(name) === read) return void group.waiting.delete(name);
    read.cancel?.();
    if (--group.running >= this.#slots) return;
    const next = this.#next(group);
    if (next !== null) this.#start(next);
    else if (group.running === 0) this.#groups.delete(group.name);
  }

  /** Frees the slot of a read, and returns the readers that must receive its result. */
  finish(read: SharedRead<Reader>): Reader[] {
    const readers = [...read.readers];
    read.cancel = null;
    for (const reader of readers) this.leave(reader);
    return readers;
  }

  /** Starts the waiting reads, although their groups have no free slot. */
  startWaiting(): void {
    for (const { waiting } of this.#groups.values())
      for (const read of waiting.values()) this.#start(read);
  }

  /** Returns the oldest read of the first host, which becomes the last. */
  #next({ hosts }: ReadGroup<Reader>): SharedRead<Reader> | null {
    const [first] = hosts;
    if (first === undefined) return null;
    const [host, readers] = first;
    hosts.delete(host);
    hosts.set(host, readers);
    const [oldest] = readers;
    return oldest?.sharedRead ?? null;
  }

  #dequeue({ hosts }: ReadGroup<Reader>, reader: Reader): void {
    const readers = hosts.get(reader.clientHost);
    if (readers?.delete(reader) && readers.size === 0) hosts.delete(reader.clientHost);
  }

  #start(read: SharedRead<Reader>): void {
    for (const reader of read.readers) this.#dequeue(read.group, reader);
    read.group.waiting.delete(read.name);
    read.group.running++;
    this.#run(read);
  }
}
