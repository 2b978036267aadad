/**
 * An in-memory `BlobStore`. A completed `replace` survives `crash()`. One in flight is atomic, like
 * a rename: it leaves either the old or the new bytes.
 */
import {
  type BlobStore,
  type DiskDone,
  type DiskFailure,
  type Random,
  type Scheduler,
} from '@conclave/base';
import type { CrashFate } from './memory-log-disk.js';

export class MemoryBlobStore implements BlobStore {
  readonly #scheduler: Scheduler;
  #blobs = new Map<string, Uint8Array>();
  readonly #pending: { readonly name: string; readonly bytes: Uint8Array | null }[] = [];
  #epoch = 0;
  #failure: DiskFailure | null = null;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  readSync(name: string): Uint8Array | null {
    return this.#blobs.get(name) ?? null;
  }

  replaceSync(name: string, bytes: Uint8Array): void {
    this.#blobs.set(name, bytes.slice());
  }

  replace(name: string, bytes: Uint8Array, done: DiskDone): void {
    this.#change(name, bytes.slice(), done);
  }

  listSync(): readonly string[] {
    const names = new Set<string>();
    for (const name of this.#blobs.keys()) names.add(name.split('/')[0] as string);
    return [...names].sort();
  }

  remove(name: string, done: DiskDone): void {
    this.#change(name, null, done);
  }

  /** Returns a copy of the durable contents. */
  copy(scheduler = this.#scheduler): MemoryBlobStore {
    const copy = new MemoryBlobStore(scheduler);
    copy.#blobs = new Map(this.#blobs);
    return copy;
  }

  /** Simulates a crash. `fate` decides whether each change in flight took effect. */
  crash(fate: Random | CrashFate): void {
    this.#epoch++;
    this.#failure = null;
    for (const { name, bytes } of this.#pending) {
      const happened = typeof fate === 'string' ? fate === 'all' : fate.chance(0.5);
      if (happened) this.#set(name, bytes);
    }
    this.#pending.length = 0;
  }

  /** Fails every operation until the next crash. */
  fail(failure: DiskFailure): void {
    this.#failure = failure;
  }

  #change(name: string, bytes: Uint8Array | null, done: DiskDone): void {
    const change = { name, bytes };
    this.#pending.push(change);
    this.#later((failure) => {
      this.#pending.splice(this.#pending.indexOf(change), 1);
      if (failure === null) this.#set(name, bytes);
      done(failure);
    });
  }

  #set(name: string, bytes: Uint8Array | null): void {
    if (bytes !== null) {
      this.#blobs.set(name, bytes);
      return;
    }
    this.#blobs.delete(name);
    for (const key of this.#blobs.keys()) {
      if (key.startsWith(`${name}/`)) this.#blobs.delete(key);
    }
  }

  #later(task: (failure: DiskFailure | null) => void): void {
    const epoch = this.#epoch;
    this.#scheduler.yieldTo(() => {
      if (epoch === this.#epoch) task(this.#failure);
    });
  }
}
