/** The watches that the Lock and Election services open inside the member. */
import { type ByteString, fromByteString, prefixEnd } from '@conclave/base';
import type { Cancel, ReplicaView } from '@conclave/replica';
import type { WatchPermissions } from '@conclave/watch';
import { WatchCreateRequest, WatchResponse } from '@conclave/wire';
import type { ApiPorts } from '../options.js';

/** The part of `ApiContext` that an internal watch uses. */
export interface WatchHost {
  readonly replica: ReplicaView;
  readonly ports: ApiPorts;
  header(revision: number): Uint8Array;
}

/**
 * Opens an internal watch. `visit` receives each response and returns
 * false to stop. The stream is closed in a later event-loop iteration, never during its own
 * delivery.
 */
export function watchFrom(
  api: WatchHost,
  permissions: WatchPermissions,
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
  startRevision: number,
  visit: (response: WatchResponse) => boolean,
): Cancel {
  let over = false;
  const stream = api.replica.watches.open(
    {
      send: (response) => {
        if (!over && !visit(WatchResponse.decode(response.join()))) end();
        return true;
      },
      fail: () => {
        if (!over) visit(WatchResponse.create({ canceled: true }));
        end();
      },
    },
    (revision) => api.header(revision),
    permissions,
  );
  const end = (): void => {
    if (over) return;
    over = true;
    api.ports.scheduler.yieldTo(() => stream.close());
  };
  const createRequest = WatchCreateRequest.create({ ...range, startRevision });
  stream.request({ requestUnion: { $case: 'createRequest', createRequest } });
  return end;
}

export function prefixRange(prefix: ByteString): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: fromByteString(prefix), rangeEnd: fromByteString(prefixEnd(prefix) ?? '\0') };
}
