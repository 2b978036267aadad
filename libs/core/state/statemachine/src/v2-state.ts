/**
 * The place of etcd's v2 keys in the replicated state (ADR 28). The optional v2 API provides the keys.
 * They have their own rows, and no access to the rest of the state.
 *
 * Every cluster has a v2 index, even if it has never had a v2 key. A state machine without the v2 API
 * therefore maintains that index, so that its rows equal those of the other members. It stops at the
 * first v2 entry, and does not load a state that has v2 keys or events. It never skips either.
 */
import type { EngineOp, EngineRow } from '@conclave/base';
import type { Cache, Footprint } from '@conclave/memory';
import { V2Counts, V2HeadRow, type V2Request } from '@conclave/wire';
import { RowKind, V2_HEAD_KEY } from './persistence/rows.js';

export interface V2State {
  readonly footprint: Footprint;
  /** The retained events, which `footprint` omits. No command depends on them, so members may differ. */
  readonly history?: Cache;
  /** Does a slice of the work of `apply` ahead, without changing the state. Returns true when done. */
  prepare(request: V2Request): boolean;
  /** Returns the encoded response without its Raft fields, or null for an unsupported method. */
  apply(request: V2Request): Uint8Array | null;
  /** Advances to `index` without an event. */
  skipTo(index: number): void;
  /** Restores a row of one of the v2 kinds. Returns an error message, or null. Throws DecodeError. */
  restore(row: EngineRow): string | null;
  /** Called after the last row. */
  restored(): void;
  reset(): void;
  /** Appends the changes since the last call to `ops`. */
  takeOps(ops: EngineOp[]): void;
  rows(): EngineRow[];
}

/** The number of indexes for which events are retained, as in etcd. */
export const V2_EVENTS_MAX = 1_000;

export const V2_UNSUPPORTED = 'the cluster has v2 data, but this build does not include the v2 API';

export class V2IndexOnly implements V2State {
  readonly footprint = { heapBytes: 0, nativeBytes: 0 };
  #head: V2HeadRow | null = null;
  #dirty = false;

  prepare(): boolean {
    return true;
  }

  apply(): never {
    throw new Error(V2_UNSUPPORTED);
  }

  skipTo(index: number): void {
    const head = this.#head ?? { index: 0, historyStart: 1, counts: V2Counts.create() };
    if (index <= head.index) return;
    const historyStart = Math.max(head.historyStart, index - V2_EVENTS_MAX + 1);
    this.#head = { ...head, index, historyStart };
    this.#dirty = true;
  }

  restore({ key, value }: EngineRow): string | null {
    if (key[0] !== RowKind.V2_HEAD) return V2_UNSUPPORTED;
    this.#head = V2HeadRow.decode(value);
    return null;
  }

  restored(): void {}

  reset(): void {
    this.#head = null;
    this.#dirty = false;
  }

  takeOps(ops: EngineOp[]): void {
    for (const row of this.#dirty ? this.rows() : []) ops.push({ type: 'put', ...row });
    this.#dirty = false;
  }

  rows(): EngineRow[] {
    return this.#head === null ? [] : [{ key: V2_HEAD_KEY, value: V2HeadRow.encode(this.#head) }];
  }
}
