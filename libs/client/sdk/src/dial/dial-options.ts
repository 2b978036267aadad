/** Connection settings that are common to all platforms. */
import { decodeUtf8 } from '@conclave/base';
import { ClientError } from '../client-error.js';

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

const PEM_START = /-----BEGIN [^\n-]+-----\s*\n/;

/** OpenSSL ignores such a CA, and reports "no start line" for the others. The value may be a secret. */
export function checkPem(tls: TlsOptions): void {
  for (const name of ['ca', 'cert', 'key'] as const) {
    for (const given of [tls[name]].flat() as unknown[]) {
      const isBytes = ArrayBuffer.isView(given);
      if (!isBytes && typeof given !== 'string' && !(given instanceof URL)) continue;
      const text = isBytes ? decodeUtf8(given as Uint8Array) : String(given);
      if (text === '' || PEM_START.test(text)) continue;
      const remedy = isBytes
        ? 'convert the file to PEM, in ASCII or UTF-8'
        : text.includes('-----BEGIN')
          ? 'restore its line breaks'
          : "if it is a path, pass the file's contents instead, for example from fs.readFileSync";
      throw new ClientError('invalid-argument', `tls.${name} is not in PEM format; ${remedy}`);
    }
  }
}

/** The scheme for endpoints that have none. */
export function schemeFor(options: Pick<DialOptions, 'tls'>): string {
  return options.tls === undefined ? 'http' : 'https';
}
