/**
 * `conclave.Changes/Since`, with which a gateway validates its read cache for a batch of gets.
 *
 * The response lists the keys that changed. If authentication is enabled, it also authenticates each
 * client in the batch, exactly as for a Range at the same moment. That includes renewing a simple token.
 */
import { EMPTY_BYTES, type Metadata, fromByteString } from '@conclave/base';
import type { RangeSet } from '@conclave/mvcc';
import {
  ChangesSinceRequest,
  ChangesSinceResponse,
  type ReadableKeys,
  type ReaderCredentials,
} from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';

/** Further readers in one request are not accepted. */
const READERS_MAX = 1_024;
/** Limits on the readable keys of one user. Gets of the keys that are omitted bypass the cache. */
const USER_RANGES_MAX = 256;
const USER_BYTES_MAX = 16 * 1024;
/** Above this size, readers that need further keys are not accepted until a later request. */
const RESPONSE_BYTES_MAX = 1024 * 1024;

export function changesSince(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { revision, readers } = ChangesSinceRequest.decode(body);
  api.linearizable(call, () => {
    const { auth, importPhase, store } = api.replica.machine;
    const response = ChangesSinceResponse.create();
    // An import can be restarted, and then reach the same revision with different keys.
    if (importPhase === 'none' && !api.access.isLoading) {
      const keys = store.changedSince(revision);
      response.isComplete = keys !== null;
      response.keys = keys ?? EMPTY_BYTES;
      response.isOpen = !api.access.isEnforced;
      if (api.access.isEnforced) {
        // On the wire, 0 means that there is no version.
        response.authVersion = auth.version + 1;
        authorize(api, call, readers.slice(0, READERS_MAX), response);
      }
    }
    api.reply(call, ChangesSinceResponse.encode(response));
  });
}

/** Sets `accepted` and `readable` in the response. */
function authorize(
  api: ApiContext,
  call: UnaryCall,
  readers: readonly ReaderCredentials[],
  response: ChangesSinceResponse,
): void {
  response.accepted = new Uint8Array(readers.length);
  // All tokens of one user share a `RangeSet`, so its keys are sent once.
  const included = new Map<RangeSet, ReadableKeys>();
  let bytes = 0;
  for (const [index, reader] of readers.entries()) {
    const keys = api.access.readableKeys({ ...call.headers, metadata: readerMetadata(reader) });
    if (keys === null || typeof keys === 'string') continue;
    if (reader.authVersion !== response.authVersion) {
      let readable = included.get(keys);
      if (readable === undefined) {
        if (bytes > RESPONSE_BYTES_MAX) continue;
        readable = { readers: [], bounds: rangeBounds(keys) };
        for (const bound of readable.bounds) bytes += bound.length;
        included.set(keys, readable);
      }
      readable.readers.push(index);
    }
    response.accepted[index] = 1;
  }
  response.readable = [...included.values()];
}

function readerMetadata({ metadata: pairs }: ReaderCredentials): Metadata {
  const metadata = new Map<string, string>();
  for (let i = 1; i < pairs.length; i += 2)
    metadata.set(pairs[i - 1] as string, pairs[i] as string);
  return metadata;
}

/** Returns `ReadableKeys.bounds` for the first ranges of `keys` that fit into the limits. */
function rangeBounds(keys: RangeSet): Uint8Array[] {
  const bounds: Uint8Array[] = [];
  let bytes = 0;
  for (const { key, end } of keys.within({ key: '', end: null }).slice(0, USER_RANGES_MAX)) {
    bytes += key.length + (end?.length ?? 0);
    if (bytes > USER_BYTES_MAX) break;
    bounds.push(fromByteString(key));
    if (end !== null) bounds.push(fromByteString(end));
  }
  return bounds;
}
