import type { KeySpace } from '../key-space.js';
import type { RequestMetadata } from './metadata.js';

/** Options for a single request. */
export interface RequestOptions {
  /**
   * Cancels the request. The promise rejects with the signal's reason. A cancelled write may still be
   * applied.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Timeout including retries, in milliseconds; `Infinity` disables it. Default: the client's
   * `timeoutMs`, and no timeout for streaming calls.
   */
  readonly timeoutMs?: number | undefined;
  /** Sends the request only to this endpoint, a URL from `client.endpoints`. Default: any endpoint. */
  readonly endpoint?: string | undefined;
  /** Metadata (headers) to send with the request. */
  readonly metadata?: RequestMetadata | undefined;
}

/** Request settings that are not part of the public API. */
export interface InternalRequestOptions {
  /** The namespace that a key pattern in the metadata is relative to. */
  readonly space?: KeySpace;
  /** Sends the request without a token. */
  readonly isAnonymous?: boolean;
  /** Overrides whether the method table considers the request safe to repeat. */
  readonly isRepeatable?: boolean;
  /** Overrides the client's setting. */
  readonly maxAttemptsPerEndpoint?: number;
}
