/**
 * Writes objects as kube-apiserver does: with a transaction that compares the modification revision,
 * and that is repeated after a conflict or an error. At most one write per object is in flight.
 */
import { type Call, newCall } from '../client/connection.cjs';
import { Histogram } from '../histogram.cjs';
import { TXN } from '../workload.cjs';
import { type Channel, OK } from './channel.js';
import type { ObjectVersion } from './requests.js';
import type { Resource } from './resources.js';
import { type FieldVisitor, NESTED, Skimmer } from './skimmer.js';

export interface WriteTarget {
  resource: Resource;
  index: number;
  /** Latency is measured from this time. */
  dueMs: number;
}

/** Sets `target` to the next write and returns true, or returns false if no write is due. */
export type WriteSource = (target: WriteTarget) => boolean;

export interface WriteObserver {
  acknowledged(resource: Resource, object: ObjectVersion): void;
  /** A comparison failed because the object has the modification revision `revision`. */
  conflicted(resource: Resource, index: number, revision: number, expected: number): void;
}

/** What successive writers of one store share. */
export interface WriteContext {
  readonly observer: WriteObserver | null;
  lastWriteId: number;
}

const RETRY_MS = 50;
const TxnPath = { REVISION: 1_03, SUCCEEDED: 2, FOUND_REVISION: 3_01_02_03 } as const;
const TXN_SELECTION = new Map([1, 3, 3_01, 3_01_02].map((path) => [path, NESTED]));

/** The state of one concurrent write. Slots are reused. */
class WriteSlot implements WriteTarget, ObjectVersion, FieldVisitor {
  readonly call: Call = newCall();
  readonly skimmer: Skimmer = new Skimmer(TXN_SELECTION, this);
  resource!: Resource;
  index = 0;
  dueMs = 0;
  writeId = 0;
  revision = 0;
  foundRevision = 0;
  hasSucceeded = false;

  number(path: number, value: number): void {
    if (path === TxnPath.REVISION) this.revision = value;
    else if (path === TxnPath.SUCCEEDED) this.hasSucceeded = value === 1;
    else if (path === TxnPath.FOUND_REVISION) this.foundRevision = value;
  }

  bytes(): void {}
  end(): void {}
}

export class Writer {
  readonly latencies = new Histogram();
  /** The number of attempts that failed with an error. */
  errors = 0;
  lastError = '';
  /** The highest acknowledged revision. */
  revision = 0;
  readonly #channels: readonly Channel[];
  readonly #context: WriteContext;
  readonly #source: WriteSource;
  readonly #clients: number;
  readonly #idle: WriteSlot[] = [];
  #nextChannel = 0;
  #isStopped = false;

  constructor(
    channels: readonly Channel[],
    clients: number,
    context: WriteContext,
    source: WriteSource,
  ) {
    this.#channels = channels;
    this.#clients = clients;
    this.#context = context;
    this.#source = source;
    for (let i = 0; i < clients; i++) {
      const slot = new WriteSlot();
      slot.call.sink = slot.skimmer;
      slot.call.settle = (code, text) => this.#settle(slot, code, text);
      this.#idle.push(slot);
    }
  }

  get isIdle(): boolean {
    return this.#idle.length === this.#clients;
  }

  /** Starts the writes that are due. Each completed write calls this again. */
  pump(): void {
    while (!this.#isStopped && this.#idle.length > 0 && this.#source(this.#idle.at(-1)!)) {
      const slot = this.#idle.pop()!;
      slot.resource.isBusy[slot.index] = 1;
      this.#send(slot);
    }
  }

  /** Starts no further writes or retries. */
  stop(): void {
    this.#isStopped = true;
  }

  #send(slot: WriteSlot): void {
    if (this.#isStopped) return this.#release(slot);
    for (let i = 0; i < this.#channels.length; i++) {
      const channel = this.#channels[this.#nextChannel++ % this.#channels.length]!;
      if (!channel.isReady) continue;
      slot.writeId = ++this.#context.lastWriteId;
      slot.hasSucceeded = false;
      slot.foundRevision = 0;
      slot.skimmer.reset();
      channel.send(slot.call, TXN, slot.resource.update(slot.index, slot.writeId));
      return;
    }
    this.#settle(slot, 'not connected', '');
  }

  #settle(slot: WriteSlot, code: string, text: string): void {
    const { resource, index } = slot;
    if (code !== OK) {
      this.errors++;
      this.lastError = `${code} ${text}`;
      setTimeout(() => this.#send(slot), RETRY_MS);
    } else if (slot.hasSucceeded) {
      resource.revisions[index] = slot.revision;
      this.revision = Math.max(this.revision, slot.revision);
      this.latencies.record(Math.max(0, performance.now() - slot.dueMs));
      this.#context.observer?.acknowledged(resource, slot);
      this.#release(slot);
      this.pump();
    } else {
      this.#context.observer?.conflicted(
        resource,
        index,
        slot.foundRevision,
        resource.revisions[index]!,
      );
      resource.revisions[index] = slot.foundRevision;
      this.#send(slot);
    }
  }

  #release(slot: WriteSlot): void {
    slot.resource.isBusy[slot.index] = 0;
    this.#idle.push(slot);
  }
}
