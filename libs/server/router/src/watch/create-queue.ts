/**
 * The watchers of one client stream that the current member has not confirmed yet. A member responds to
 * create requests in order, and a rejection has no watch ID, so responses are matched by position.
 */
import { Fifo } from '@conclave/base';
import type { MemberStream } from './member-stream.js';
import { cancelRequest, createRequest } from './watch-messages.js';
import type { Watcher } from './watcher.js';

export class CreateQueue {
  readonly #member: MemberStream;
  readonly #unsent = new Fifo<Watcher>();
  /** Sent to the member, and waiting for a `created` response. */
  readonly #sent = new Fifo<Watcher>();
  /** The number of watchers that must be resumed before progress can be requested. */
  #resuming = 0;

  constructor(member: MemberStream) {
    this.#member = member;
  }

  get length(): number {
    return this.#unsent.length + this.#sent.length;
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  get isResuming(): boolean {
    return this.#resuming > 0;
  }

  push(watcher: Watcher): void {
    this.#unsent.push(watcher);
  }

  /** Queues a watcher whose member was lost. */
  pushResumed(watcher: Watcher): void {
    watcher.sent = false;
    watcher.isResuming = true;
    this.#resuming++;
    this.#unsent.push(watcher);
  }

  /** Records that a watcher no longer delays progress requests. */
  finishResume(watcher: Watcher): void {
    if (!watcher.isResuming) return;
    watcher.isResuming = false;
    this.#resuming--;
  }

  shiftUnsent(): Watcher | undefined {
    return this.#unsent.shift();
  }

  /** Returns the watcher to which the next `created` response belongs. */
  shiftSent(): Watcher | undefined {
    return this.#sent.shift();
  }

  send(watcher: Watcher): void {
    const request = createRequest(watcher.create, watcher.id, watcher.start);
    watcher.resumed();
    this.#sent.push(watcher);
    this.#member.send(request);
    if (watcher.cancelled) this.#member.send(cancelRequest(watcher.id));
  }

  /** Empties the queue. Returns the watchers that no member has ever confirmed, in order. */
  reset(): Watcher[] {
    const unconfirmed: Watcher[] = [];
    for (const queue of [this.#sent, this.#unsent]) {
      for (let watcher = queue.shift(); watcher !== undefined; watcher = queue.shift()) {
        if (!watcher.acknowledged) unconfirmed.push(watcher);
      }
    }
    this.#resuming = 0;
    return unconfirmed;
  }
}
