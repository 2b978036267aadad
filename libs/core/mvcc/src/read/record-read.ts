/**
 * Reads the record of one version, for the `prev_kv` of a delayed event.
 *
 * A version is visible from its own revision until just before the key's next change. If all of
 * those revisions are compacted, the result is null, even if the row still exists.
 */
import type { ByteString, Revision } from '@conclave/base';
import type { ActiveRead } from './active-reads.js';
import { type StoreState, historyFloor } from '../state.js';
import type { Version } from '../types.js';

export class RecordRead implements ActiveRead {
  readonly floor: Revision;
  readonly #state: StoreState;
  readonly #version: Version;
  readonly #key: ByteString;
  readonly #done: (kv: Uint8Array | null) => void;

  constructor(
    state: StoreState,
    version: Version,
    key: ByteString,
    done: (kv: Uint8Array | null) => void,
  ) {
    this.#state = state;
    this.#version = version;
    this.#key = key;
    this.#done = done;
    this.floor = version.main;
  }

  restart(): void {
    const { main, sub } = this.#version;
    if (!this.#readable()) {
      this.#done(null);
      return;
    }
    const now = this.#state.records.peek(main, sub);
    if (now !== null) {
      this.#done(now);
      return;
    }
    this.#state.reads.add(this);
    this.#state.records.fetch([this.#version], (records) => {
      this.#state.reads.remove(this);
      // The event may be queued for long, and a view would retain the engine's read buffer.
      this.#done(new Uint8Array(records[0] as Uint8Array));
    });
  }

  #readable(): boolean {
    const history = this.#state.index.get(this.#key);
    if (history === undefined) return false;
    const at = history.exact(this.#version.main, this.#version.sub);
    if (at < 0 || history.tombstoneAt(at)) return false;
    const last = at + 1 < history.length ? history.mainAt(at + 1) - 1 : this.#state.revision;
    return last >= historyFloor(this.#state);
  }
}
