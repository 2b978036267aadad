/** Sends S3 requests with timeouts and retries, and explains their errors. */
import { setTimeout as sleep } from 'node:timers/promises';
import { defaultCertificates, readPemFile } from '@conclave/sockets';
import { StoreError, withTimeout } from './object-store.js';
import type * as Sdk from './s3-client.js';
import type { S3Location } from './store-url.js';

export const TIMEOUT_MS = 20_000;
/** An upload gets additional time for its body, at this rate. */
const UPLOAD_BYTES_PER_MS_MIN = 128;
export const ATTEMPTS_MAX = 5;
const FIRST_RETRY_MS = 200;
export const NOT_IMPLEMENTED = 501;

const CHECK_CREDENTIALS = 'check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
const ADVICE: Readonly<Record<string, string>> = {
  AccessDenied: 'check the credentials and their permissions for the bucket',
  CredentialsProviderError: 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or configure a role',
  InvalidAccessKeyId: CHECK_CREDENTIALS,
  NoSuchBucket: 'create the bucket or correct the URL',
  SignatureDoesNotMatch: CHECK_CREDENTIALS,
};

export interface S3Request {
  /** The verb and the object name for error messages. */
  readonly action: string;
  readonly name: string;
  readonly signal?: AbortSignal | undefined;
  readonly bodyBytes?: number;
  readonly attempts?: number;
}

type Send<T> = (
  client: Sdk.S3Client,
  sdk: typeof Sdk,
  options: { abortSignal: AbortSignal },
) => Promise<T>;

export class S3Requests {
  readonly #url: string;
  readonly #endpoint: S3Endpoint | null;
  readonly #loaded: Promise<{ sdk: typeof Sdk; client: Sdk.S3Client }>;

  /** Loading the SDK blocks the event loop briefly, so it starts here rather than in the first request. */
  constructor(location: S3Location) {
    this.#url = location.url;
    this.#endpoint = findEndpoint(location);
    const pathStyle = location.pathStyle ?? this.#endpoint !== null;
    this.#loaded = import('./s3-client.js').then(async (sdk) => ({
      sdk,
      client: await sdk.createClient({ ...location, pathStyle, ca: trustedCertificates() }),
    }));
    // Each request reports the failure.
    this.#loaded.catch(() => undefined);
  }

  async send<T>(request: S3Request, send: Send<T>): Promise<T> {
    const { signal, bodyBytes = 0, attempts = ATTEMPTS_MAX } = request;
    const timeoutMs = TIMEOUT_MS + bodyBytes / UPLOAD_BYTES_PER_MS_MIN;
    for (let attempt = 1, isRefreshed = false; ; attempt++) {
      try {
        return await withTimeout(timeoutMs, signal, async (abortSignal) => {
          const { sdk, client } = await this.#loaded;
          return send(client, sdk, { abortSignal });
        });
      } catch (error) {
        signal?.throwIfAborted();
        if (!isRefreshed && isRejectedLogin(error)) {
          isRefreshed = true;
          if (await this.#refreshCredentials(signal)) continue;
        }
        if (attempt >= attempts || !isTransient(error)) throw this.error(request, error);
        await sleep(FIRST_RETRY_MS * 2 ** (attempt - 1));
      }
    }
  }

  /** The SDK retains credentials without an expiry for ever. Returns whether they have changed. */
  #refreshCredentials(signal: AbortSignal | undefined): Promise<boolean> {
    return withTimeout(TIMEOUT_MS, signal, async () => {
      const { config } = (await this.#loaded).client;
      const before = await config.credentials();
      const after = await config.credentials({ forceRefresh: true });
      return (
        before.secretAccessKey !== after.secretAccessKey ||
        before.sessionToken !== after.sessionToken
      );
    }).catch(() => false);
  }

  error({ action, name }: S3Request, cause: unknown): StoreError {
    const { name: type, message, code } = cause as NodeJS.ErrnoException;
    const status = statusOf(cause);
    const text = message.split('\n')[0]?.replace(/\.$/, '') || code || type;
    const reason = status === undefined ? text : `${type} (HTTP ${status}): ${text}`;
    const advice = code === 'ECONNREFUSED' ? connectionAdvice(this.#endpoint) : ADVICE[type];
    const explained = advice === undefined ? reason : `${reason}; ${advice}`;
    return new StoreError(action, `${this.#url}/${name}`, explained, cause);
  }

  close(): void {
    this.#loaded.then(({ client }) => client.destroy()).catch(() => undefined);
  }
}

export function statusOf(error: unknown): number | undefined {
  return (error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode;
}

function isRejectedLogin(error: unknown): boolean {
  return statusOf(error) === 403 || /^(Expired|Invalid)Token$/.test((error as Error).name);
}

function isTransient(error: unknown): boolean {
  const { name } = error as Error;
  if (name === 'CredentialsProviderError') return false;
  // After a skew error, the SDK corrects its clock.
  if (name === 'RequestTimeout' || name === 'RequestTimeTooSkewed') return true;
  const status = statusOf(error);
  if (status === NOT_IMPLEMENTED) return false;
  // A server can report an error in the body of a response with status 200.
  return status === undefined || status >= 500 || [200, 408, 409, 429].includes(status);
}

// Finds the setting that selects the S3 server, so that a connection error can name it.

/** In the SDK's order of precedence. */
const VARIABLES = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'];

export interface S3Endpoint {
  readonly url: string;
  readonly setting: string;
}

/** Returns null if the SDK chooses the server, from a profile or the region. */
export function findEndpoint({ endpoint }: S3Location): S3Endpoint | null {
  if (endpoint !== null) return { url: endpoint, setting: "the backup URL's endpoint option" };
  for (const setting of VARIABLES) {
    const url = process.env[setting];
    if (url) return { url, setting };
  }
  return null;
}

export function connectionAdvice(endpoint: S3Endpoint | null): string {
  if (endpoint === null || !URL.canParse(endpoint.url)) {
    return 'check that the S3 server is reachable, or set its URL in AWS_ENDPOINT_URL_S3';
  }
  // The origin omits any credentials in the URL.
  const { origin } = new URL(endpoint.url);
  return `check that the S3 server at ${origin} is running, or correct ${endpoint.setting}`;
}

/** Unlike AWS's other SDKs, this one ignores AWS_CA_BUNDLE. */
function trustedCertificates(): Buffer | string[] | undefined {
  const file = process.env['AWS_CA_BUNDLE'];
  return file ? readPemFile(file, 'certificate') : defaultCertificates();
}
