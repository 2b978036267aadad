/**
 * The durable Raft log interface of level 1, and a model implementation. The model has one write
 * group in flight, and simulates latency, stalls, failures and crashes.
 *
 * A crash preserves a prefix of the group's writes. A write that replaces the log is atomic. A
 * completed write is lost only through an injected fault.
 */
import { assert, assertLe, type Index, type Random, type Term } from '@conclave/base';
import type { BadRead, Damage } from '../raft-scenario.js';
import type { RaftAppend, SlotConfState, SlotHardState, SlotSnapshotMeta } from '@conclave/raft';
import type { Entry } from '@conclave/wire';

/** The contents of a log at startup. */
export interface Recovered {
  readonly hardState: SlotHardState;
  readonly cut: SlotSnapshotMeta;
  readonly entries: readonly Entry[];
}

/** A durable log. Callbacks run asynchronously, in order, and never after a crash. */
export interface MemberStore {
  append(append: RaftAppend, done: () => void): void;
  /** Discards the entries up to and including `index`. */
  cutTo(index: Index, term: Term, confState: SlotConfState, done: () => void): void;
  /**
   * Replaces the log with an empty one after `cut`. `publish` is called when the switch becomes
   * durable, which may be during a crash.
   */
  reset(cut: SlotSnapshotMeta, publish: () => void, done: () => void): void;
  read(lo: Index, hi: Index, bytesMax: number, done: (entries: readonly Entry[]) => void): void;
  readonly appendsInFlight: number;
  /** Simulates a process crash, or a power loss if `power` is set. */
  crash(power: boolean): void;
  /** Returns null if the log cannot be opened. */
  recover(): Recovered | null;
  /** Fails the next write, which must be fatal to the member. */
  failNextWrite(): void;
  /** Corrupts the durable data while the process is down. Corrupt data must never be served. */
  damage(how: Damage): void;
  /** Set by `damage`. The member clears it after recovering a complete log. */
  damaged: Damage | null;
  /** Corrupts the next read. The member must detect that and exit. */
  corruptNextRead(how: BadRead): void;
}

export interface DiskPorts {
  /** Runs `task` after a delay, unless the process dies first. */
  later(delayUs: number, task: () => void): void;
  /** Returns the latency of the next group, including stalls. */
  latencyUs(): number;
  /** Reports a failed write or a corrupt read. */
  fatal(): void;
  /** Increments a coverage counter. */
  count(name: string): void;
}

type Write =
  | { readonly type: 'append'; readonly append: RaftAppend; readonly done: () => void }
  | { readonly type: 'cut'; readonly cut: SlotSnapshotMeta; readonly done: () => void }
  | {
      readonly type: 'reset';
      readonly cut: SlotSnapshotMeta;
      readonly publish: () => void;
      readonly done: () => void;
    };

const ENTRY_OVERHEAD_BYTES = 32;

export class ModelDisk implements MemberStore {
  readonly #ports: DiskPorts;
  readonly #random: Random;
  readonly #groupMax: number;
  #hardState: SlotHardState;
  #cut: SlotSnapshotMeta;
  #entries: Entry[];
  #queue: Write[] = [];
  #group: Write[] = [];
  #failing = false;
  damaged: Damage | null = null;
  #corruptsNextRead = false;
  appendsInFlight = 0;

  /** `groupMax` is the maximum number of writes in a group. */
  constructor(initial: Recovered, groupMax: number, random: Random, ports: DiskPorts) {
    this.#hardState = initial.hardState;
    this.#cut = initial.cut;
    this.#entries = [...initial.entries];
    this.#groupMax = groupMax;
    this.#random = random;
    this.#ports = ports;
  }

  get lastIndex(): Index {
    return this.#cut.index + this.#entries.length;
  }

  append(append: RaftAppend, done: () => void): void {
    this.appendsInFlight++;
    this.#queue.push({ type: 'append', append, done });
    this.#kick();
  }

  cutTo(index: Index, term: Term, confState: SlotConfState, done: () => void): void {
    this.#queue.push({ type: 'cut', cut: { index, term, confState }, done });
    this.#kick();
  }

  reset(cut: SlotSnapshotMeta, publish: () => void, done: () => void): void {
    this.#queue.push({ type: 'reset', cut, publish, done });
    this.#kick();
  }

  read(lo: Index, hi: Index, bytesMax: number, done: (entries: readonly Entry[]) => void): void {
    this.#ports.later(this.#ports.latencyUs(), () => {
      if (this.#corruptsNextRead) {
        this.#corruptsNextRead = false;
        // Every record carries a checksum.
        this.#ports.count('sim:bad-read-noticed');
        this.#ports.fatal();
        return;
      }
      const out: Entry[] = [];
      let bytes = 0;
      for (let i = lo; i < hi && i > this.#cut.index && i <= this.lastIndex; i++) {
        const entry = this.#entries[i - this.#cut.index - 1] as Entry;
        bytes += entry.data.length + ENTRY_OVERHEAD_BYTES;
        if (out.length > 0 && bytes > bytesMax) break;
        out.push(entry);
      }
      done(out);
    });
  }

  #kick(): void {
    const first = this.#queue[0];
    if (first === undefined || this.#group.length > 0) return;
    let n = 1;
    if (first.type === 'append') {
      while (n < this.#groupMax && this.#queue[n]?.type === 'append') n++;
    }
    this.#group = this.#queue.splice(0, n);
    this.#ports.later(this.#ports.latencyUs(), () => this.#finish());
  }

  #finish(): void {
    if (this.#failing) {
      this.#ports.fatal();
      return;
    }
    const group = this.#group;
    for (const write of group) this.#persist(write);
    this.#group = [];
    // Start the next group before running the completion callbacks.
    this.#kick();
    for (const write of group) {
      if (write.type === 'append') this.appendsInFlight--;
      write.done();
    }
  }

  #persist(write: Write): void {
    switch (write.type) {
      case 'append':
        this.#persistAppend(write.append);
        return;
      case 'cut': {
        const { index } = write.cut;
        if (index <= this.#cut.index) return;
        assertLe(index, this.lastIndex, 'ModelDisk: a cut must be within the log');
        this.#entries.splice(0, index - this.#cut.index);
        this.#cut = write.cut;
        return;
      }
      case 'reset':
        this.#entries = [];
        this.#cut = write.cut;
        if (this.#hardState.commit < write.cut.index) {
          this.#hardState = { ...this.#hardState, commit: write.cut.index };
        }
        write.publish();
        return;
    }
  }

  #persistAppend({ hardState, entries }: RaftAppend): void {
    if (hardState !== null) this.#hardState = hardState;
    const first = entries[0];
    if (first === undefined) return;
    assert(first.index > this.#cut.index, 'ModelDisk: an append must start after the cut');
    assert(first.index <= this.lastIndex + 1, 'ModelDisk: an append must not leave a gap');
    this.#entries.length = first.index - this.#cut.index - 1;
    for (const entry of entries) this.#entries.push(entry);
  }

  crash(_power: boolean): void {
    const kept = this.#random.below(this.#group.length + 1);
    for (const write of this.#group.slice(0, kept)) this.#persist(write);
    this.#group = [];
    this.#queue = [];
    this.#failing = false;
    this.#corruptsNextRead = false;
    this.appendsInFlight = 0;
  }

  recover(): Recovered | null {
    if (this.damaged !== null) return null;
    return { hardState: this.#hardState, cut: this.#cut, entries: this.#entries };
  }

  failNextWrite(): void {
    this.#failing = true;
  }

  /** The model assumes that checksums and the log's mark detect all damage, so `recover` fails. */
  damage(how: Damage): void {
    this.damaged = how;
  }

  corruptNextRead(_how: BadRead): void {
    this.#corruptsNextRead = true;
  }
}
