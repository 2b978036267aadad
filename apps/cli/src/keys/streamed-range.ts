/** A range that comes in pieces, put together again: no member has to hold all of it at once. */
import { type Metadata, Status } from '@conclave/base';
import { GrpcCallError } from '@conclave/grpc';
import { KvService, RangeRequest, RangeResponse, RangeStreamResponse } from '@conclave/wire';
import type { Endpoints } from '../endpoints.js';

/** At the first endpoint that answers. Rejects with the last `GrpcCallError`. */
export async function streamedRange(
  endpoints: Endpoints,
  request: RangeRequest,
  metadata: Metadata,
): Promise<RangeResponse> {
  for (const [i, url] of endpoints.urls.entries()) {
    try {
      return await rangeAt(endpoints, url, request, metadata);
    } catch (error) {
      const isLost = error instanceof GrpcCallError && error.code === Status.UNAVAILABLE;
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
  const stream = await endpoints.stream(url, KvService.rangeStream.path, metadata);
  await stream.send(RangeRequest.encode(request));
  stream.end();
  const whole = RangeResponse.create();
  for await (const bytes of stream) {
    const piece = RangeStreamResponse.decode(bytes).rangeResponse;
    if (piece === null) continue;
    // A loop: a piece may hold more keys than a call takes arguments.
    for (const kv of piece.kvs) whole.kvs.push(kv);
    whole.header = piece.header ?? whole.header;
    whole.more ||= piece.more;
    whole.count = piece.count || whole.count;
  }
  return whole;
}
