/** Connection settings that are common to all platforms. */

/**
 * TLS settings. Certificates and keys are PEM contents, not file names. Browsers ignore these and use
 * their own trust store.
 */
export interface TlsOptions {
  /** The CA certificates to trust. Default: those that Node trusts. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[];
  /** The client certificate with its chain, for mutual TLS. It requires `key`. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
  /** The passphrase of an encrypted `key`. */
  readonly passphrase?: string;
  /** The name to verify in the server's certificate. Default: the endpoint's host. */
  readonly servername?: string;
  /** If false, the server's certificate is not verified. Use this only in tests. */
  readonly rejectUnauthorized?: boolean;
}

export interface DialOptions {
  /** Applies to `https:` and `wss:` endpoints. */
  readonly tls?: TlsOptions | undefined;
  readonly dialTimeoutMs: number;
  /** Undefined selects the gRPC channel's default. */
  readonly pingIntervalMs?: number | undefined;
}

/** The scheme for endpoints that have none. */
export function schemeFor(options: Pick<DialOptions, 'tls'>): string {
  return options.tls === undefined ? 'http' : 'https';
}
