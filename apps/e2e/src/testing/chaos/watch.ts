/** Watches all keys, passes the events to the history checker, and resumes after a disconnect. */
import { decodeUtf8 } from '@conclave/base';
import { type Event, EventType, type WatchResponse } from '@conclave/wire';
import type { HistoryChecker, ObservedEvent } from './history-checker.js';
import { RawClient, type RawWatch } from '../clients/raw-client.js';

const ALL = Uint8Array.of(0);
const REOPEN_MS = 50;

export class CheckedWatch {
  readonly name: string;
  /** The last revision received. */
  revision: number;
  opened = 0;
  /** The reason why the watch failed, or null. */
  failure: string | null = null;
  readonly #checker: HistoryChecker;
  readonly #client: RawClient;
  #watch: RawWatch | null = null;
  #closed = false;

  /** Watches from the revision after `revision`. */
  constructor(name: string, endpoint: string, checker: HistoryChecker, revision: number) {
    this.name = name;
    this.revision = revision;
    this.#checker = checker;
    this.#client = new RawClient(endpoint);
    this.#open();
  }

  #open(): void {
    if (this.#closed || this.failure !== null) return;
    this.opened++;
    this.#watch = this.#client.watch({
      response: (response) => this.#response(response),
      end: () => {
        if (!this.#closed) setTimeout(() => this.#open(), REOPEN_MS);
      },
    });
    this.#watch.create({ key: ALL, rangeEnd: ALL, startRevision: this.revision + 1 });
  }

  #response(response: WatchResponse): void {
    if (response.canceled) {
      if (response.compactRevision !== 0) this.failure = `compacted at ${response.compactRevision}`;
      this.#watch?.close();
      if (!this.#closed) setTimeout(() => this.#open(), REOPEN_MS);
      return;
    }
    const nowMs = performance.now();
    let group: ObservedEvent[] = [];
    let at = 0;
    for (const event of response.events) {
      const revision = event.kv?.modRevision ?? 0;
      if (revision !== at) this.#group(at, group, nowMs);
      if (revision !== at) group = [];
      at = revision;
      group.push(toObservedEvent(event));
    }
    this.#group(at, group, nowMs);
  }

  #group(revision: number, events: readonly ObservedEvent[], nowMs: number): void {
    if (events.length === 0) return;
    if (revision !== this.revision + 1) {
      this.failure ??= `revision ${revision} after ${this.revision}`;
    }
    this.revision = revision;
    this.#checker.events(this.name, revision, events, nowMs);
  }

  close(): void {
    this.#closed = true;
    this.#watch?.close();
    this.#client.close();
  }
}

function toObservedEvent({ type, kv }: Event): ObservedEvent {
  const isDelete = type === EventType.DELETE;
  return {
    key: kv === null ? '' : decodeUtf8(kv.key),
    value: kv === null || isDelete ? null : decodeUtf8(kv.value),
    version: kv?.version ?? 0,
    createRevision: kv?.createRevision ?? 0,
  };
}
