/** Applies v2 requests, including SYNC, which the leader proposes to expire keys. */
import { EMPTY_BYTES } from '@conclave/base';
import type { V2Store } from '@conclave/v2-service';
import { type V2Request, V2Response } from '@conclave/wire';

/** Reports whether the request can add keys. */
export function addsV2Keys({ method }: V2Request): boolean {
  return method === 'PUT' || method === 'POST';
}

/** Returns the encoded response without its Raft fields, or null for an unsupported method. */
export function changeV2(store: V2Store, request: V2Request): Uint8Array | null {
  if (request.method === 'SYNC') {
    store.expire(request.time);
    return EMPTY_BYTES;
  }
  const effects = store.change(request);
  if (effects === null) return null;
  const { index } = store;
  if (effects.ok) {
    const { event, isCreated } = effects;
    return V2Response.encode(
      V2Response.create({ etcdIndex: index, event: event.json, created: isCreated }),
    );
  }
  const { code, cause } = effects.error;
  return V2Response.encode(V2Response.create({ etcdIndex: index, error: { code, cause, index } }));
}
