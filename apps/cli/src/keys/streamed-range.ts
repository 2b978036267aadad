/**
 * Reads a range with RangeStream and merges the chunks, so that the member never holds the whole
 * response.
 */
import { type Metadata, Status } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { KvService, RangeRequest, RangeResponse } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';

/** Uses the first available endpoint. Rejects with the last `ClientError`. */
export async function streamedRange(
  endpoints: Endpoints,
  request: RangeRequest,
  metadata: Metadata,
): Promise<RangeResponse> {
  for (const [i, url] of endpoints.urls.entries()) {
    try {
      return await rangeAt(endpoints, url, request, metadata);
    } catch (error) {
      const isLost = error instanceof ClientError && error.status === Status.UNAVAILABLE;
      if (!isLost || i === endpoints.urls.length - 1) throw error;
    }
  }
  throw new Error('no endpoints available');
}

async function rangeAt(
  endpoints: Endpoints,
  url: string,
  request: RangeRequest,
  metadata: Metadata,
): Promise<RangeResponse> {
  const merged = RangeResponse.create();
  const options = { endpoint: url, metadata };
  const responses = endpoints.requestStream(KvService.rangeStream, request, options);
  for await (const { rangeResponse: chunk } of responses) {
    if (chunk === null) continue;
    // A chunk may have more keys than `push(...)` accepts as arguments.
    for (const kv of chunk.kvs) merged.kvs.push(kv);
    merged.header = chunk.header ?? merged.header;
    merged.more ||= chunk.more;
    merged.count = chunk.count || merged.count;
  }
  return merged;
}
