/** The watches that the Lock and Election services open inside the member. */
import type { Cancel, ReplicaView } from '@conclave/replica';
import type { WatchPermissions } from '@conclave/watch';
import {
  type LockQueueSource,
  RangeResponse,
  WatchCreateRequest,
  WatchResponse,
} from '@conclave/wire';
import type { ApiErrorCode } from '../error-table.js';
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

/** Each waiter's permissions are checked before and after its wait. */
const UNRESTRICTED: WatchPermissions = { checkCreate: () => null, checkExisting: () => null };

/** Reads and watches the queues of locks in this member's state. */
export function localQueueSource(api: WatchHost): LockQueueSource<ApiErrorCode> {
  return {
    read: (request, done, failed) => {
      api.replica.machine.store.range(request, (result) => {
        if (result.ok) done(RangeResponse.decode(result.body), result.revision);
        else failed(result.code);
      });
    },
    watch: (range, startRevision, visit) =>
      watchFrom(api, UNRESTRICTED, range, startRevision, (response) => {
        if (!response.canceled) return visit(response);
        // The next watch must not be opened during this delivery.
        api.ports.scheduler.yieldTo(() => void visit(response));
        return false;
      }),
  };
}
