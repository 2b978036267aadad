/** Connects the v2 store to the state machine. */
import { EMPTY_BYTES, type EngineOp, type EngineRow, assert } from '@conclave/base';
import type { Cache, Footprint } from '@conclave/memory';
import { type Machine, RowKind, type V2State } from '@conclave/statemachine';
import { type V2Request, V2Response } from '@conclave/wire';
import { V2Store } from './store.js';
import { restoreV2Event, restoreV2Head, restoreV2Node, takeV2Ops, v2Rows } from './v2-rows.js';

export class V2Keys implements V2State {
  readonly store = new V2Store();

  get footprint(): Footprint {
    return { heapBytes: this.store.tree.heapBytes, nativeBytes: 0 };
  }

  get history(): Cache {
    return this.store.window;
  }

  prepare(request: V2Request): boolean {
    return this.store.prepare(request);
  }

  /** The leader proposes SYNC to expire keys. */
  apply(request: V2Request): Uint8Array | null {
    const { store } = this;
    if (request.method === 'SYNC') {
      store.expire(request.time);
      return EMPTY_BYTES;
    }
    const outcome = store.change(request);
    if (outcome === null) return null;
    const { index } = store;
    const fields = outcome.ok
      ? { event: outcome.event.json, created: outcome.isCreated }
      : { error: { code: outcome.error.code, cause: outcome.error.cause, index } };
    return V2Response.encode(V2Response.create({ etcdIndex: index, ...fields }));
  }

  skipTo(index: number): void {
    this.store.skipTo(index);
  }

  restore(row: EngineRow): string | null {
    if (row.key[0] === RowKind.V2_HEAD) return restoreV2Head(row, this.store);
    return (row.key[0] === RowKind.V2_NODE ? restoreV2Node : restoreV2Event)(row, this.store);
  }

  restored(): void {
    this.store.restored();
  }

  reset(): void {
    this.store.reset();
  }

  takeOps(ops: EngineOp[]): void {
    takeV2Ops(this.store, ops);
  }

  rows(): EngineRow[] {
    return v2Rows(this.store);
  }
}

export function v2StoreOf({ v2 }: Pick<Machine, 'v2'>): V2Store {
  assert(v2 instanceof V2Keys, 'the state machine was opened with the v2 keys');
  return v2.store;
}
