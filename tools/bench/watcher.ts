/**
 * Watches a key range with previous values, as the watch cache of kube-apiserver does. If the stream
 * fails, the watch resumes after the last event that it received.
 */
import { type KeyValue, WatchCreateRequest, WatchService } from '@conclave/wire';
import { type Connection, type KeyRange, encode } from './connection.js';

const RESUME_MS = 100;

export class Watcher {
  events = 0;
  isCreated = false;
  /** If not 0, the server canceled the watch because it had compacted this revision. */
  compactRevision = 0;
  readonly #connection: Connection;
  #isClosed = false;

  /**
   * Takes ownership of the connection. `revision` is the one after which the watch starts, and later
   * that of the last event.
   */
  constructor(
    connection: Connection,
    readonly range: KeyRange,
    public revision: number,
    readonly visit?: (kv: KeyValue) => void,
  ) {
    this.#connection = connection;
    this.#open();
  }

  close(): void {
    this.#isClosed = true;
    this.#connection.close();
  }

  #open(): void {
    if (this.#isClosed) return;
    const fields = { ...this.range, startRevision: this.revision + 1, prevKv: true };
    const createRequest = WatchCreateRequest.create(fields);
    const resume = (): void => void setTimeout(() => this.#open(), RESUME_MS);
    this.#connection
      .open(WatchService.watch.path, (response) => this.#receive(response), resume)
      .send(
        encode(WatchService.watch, { requestUnion: { $case: 'createRequest', createRequest } }),
      );
  }

  #receive(response: Uint8Array): void {
    const { created, compactRevision, events } = WatchService.watch.response.decode(response);
    this.isCreated ||= created;
    this.compactRevision ||= compactRevision;
    for (const { kv } of events) {
      this.events++;
      this.revision = kv!.modRevision;
      this.visit?.(kv!);
    }
  }
}
