import type { Metadata } from './request-headers.js';

/**
 * Metadata that identifies a caller without a token. Client endpoints and forwarding members set
 * it, and client endpoints strip it from incoming requests. A gateway therefore vouches for its
 * clients, and its own certificate never identifies a user.
 */
export const CallerMetadata = {
  /** The common name of the client's certificate, which may be empty. */
  COMMON_NAME: 'conclave-common-name',
  /** The user that a forwarding member has already authenticated. */
  USER: 'conclave-user',
  /** The address of a gateway's client. It is sent with writes, or with all calls on request. */
  ADDRESS: 'conclave-address',
} as const;

/** Internal requests run as `root`, which exists in every cluster with authentication. */
export const AS_ROOT: Metadata = new Map([[CallerMetadata.COMMON_NAME, 'root']]);
