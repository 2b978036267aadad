/**
 * Checks that a compaction never cancels a watcher that fell behind only because of its member
 * (I34). A watcher is protected once it has been synced, unless its stream has reported
 * backpressure. Installing a snapshot replaces the history, so unsynced watchers lose the protection.
 */
import { Status } from '@conclave/base';
import type { WatchDispatcher, WatchSink } from '@conclave/watch';
import { failSafety } from '../../failure.js';

type Watcher = Parameters<WatchDispatcher['join']>[0];

interface StreamRecord {
  hadBackpressure: boolean;
  /** Whether a queued response may contain history that was never protected. */
  hadUnprotectedHistory: boolean;
}

export class WatchRetentionChecker {
  readonly #member: string;
  readonly #isInstalling: () => boolean;
  readonly #streams = new Map<object, StreamRecord>();
  readonly #protected = new Set<Watcher>();

  /** History reads can fail while a snapshot is being installed, before `restored` is called. */
  constructor(member: string, isInstalling: () => boolean) {
    this.#member = member;
    this.#isInstalling = isInstalling;
  }

  /** Wraps the methods of `watches`, which must not have streams yet. */
  observe(watches: WatchDispatcher): void {
    const open = watches.open.bind(watches);
    watches.open = (sink, ...rest) => {
      const record = { hadBackpressure: false, hadUnprotectedHistory: false };
      const stream = open(this.#observeSink(sink, record), ...rest);
      this.#streams.set(stream, record);
      return stream;
    };
    const join = watches.join.bind(watches);
    watches.join = (watcher, start) => {
      join(watcher, start);
      if (watcher.state === 'synced') this.#protected.add(watcher);
      else this.#streamOf(watcher).hadUnprotectedHistory = true;
    };
    const synced = watches.synced.bind(watches);
    watches.synced = (watcher) => {
      this.#protected.add(watcher);
      synced(watcher);
    };
    const restored = watches.restored.bind(watches);
    watches.restored = () => {
      restored();
      this.#historyReplaced();
    };
    const onCompacted = watches.onCompacted.bind(watches);
    watches.onCompacted = (watcher, revision) => {
      if (this.#protected.has(watcher) && !this.#streamOf(watcher).hadBackpressure) {
        this.#report(`canceled a watcher at revision ${watcher.next} after compacting ${revision}`);
      }
      onCompacted(watcher, revision);
    };
  }

  #historyReplaced(): void {
    for (const record of this.#streams.values()) record.hadUnprotectedHistory = true;
    for (const watcher of this.#protected) {
      if (watcher.state !== 'synced') this.#protected.delete(watcher);
    }
  }

  #streamOf(watcher: Watcher): StreamRecord {
    return this.#streams.get(watcher.stream) as StreamRecord;
  }

  #observeSink(sink: WatchSink, record: StreamRecord): WatchSink {
    const sent = (isWritable: boolean): boolean => {
      if (!isWritable) record.hadBackpressure = true;
      return isWritable;
    };
    const sendMany = sink.sendMany?.bind(sink);
    return {
      ...sink,
      send: (response, events) => sent(sink.send(response, events)),
      ...(sendMany && { sendMany: (framed, count) => sent(sendMany(framed, count)) }),
      fail: (code, text) => {
        const isProtected = !record.hadBackpressure && !record.hadUnprotectedHistory;
        if (isProtected && code === Status.UNAVAILABLE)
          this.#report(`ended a stream with "${text}"`);
        sink.fail(code, text);
      },
    };
  }

  #report(text: string): void {
    if (this.#isInstalling()) return;
    failSafety('I34', `${this.#member} ${text}, but the client was synced and kept reading`);
  }
}
