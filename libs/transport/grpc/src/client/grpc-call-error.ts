/** The error of a failed gRPC call. */
import type { EndOrigin, StatusCode } from '@conclave/base';

export class GrpcCallError extends Error {
  override readonly name = 'GrpcCallError';

  /** `origin` indicates whether the server may have received the request. */
  constructor(
    readonly code: StatusCode,
    message: string,
    readonly origin: EndOrigin,
  ) {
    super(message);
  }
}
