/** Parses the URL of an object store. */
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { quoteText } from '@conclave/base';

export interface FileLocation {
  readonly type: 'file';
  /** The normalized URL, without options. */
  readonly url: string;
  readonly directory: string;
}

export interface S3Location {
  readonly type: 's3';
  /** The normalized URL, without options. */
  readonly url: string;
  readonly bucket: string;
  /** Empty, or ends with `/`. */
  readonly prefix: string;
  /** Each option is null unless the URL sets it. */
  readonly endpoint: string | null;
  readonly region: string | null;
  readonly pathStyle: boolean | null;
  readonly kmsKey: string | null;
  /** Whether to connect through `HTTPS_PROXY`. */
  readonly usesProxy: boolean;
}

export type StoreLocation = FileLocation | S3Location;

const S3_OPTIONS = ['endpoint', 'region', 'path-style', 'sse-kms-key', 'proxy'];

/** Throws an Error for the operator. */
export function parseStoreUrl(text: string): StoreLocation {
  // The message must not repeat the URL, because it contains a secret.
  if (/^s3:\/\/[^/?]*[:@][^?]*@|^s3:\/\/[^/?]*@/i.test(text)) {
    throw new Error(
      'a backup URL must not contain credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  }
  try {
    if (/^s3:\/\//i.test(text) && URL.canParse(text)) return parseS3(new URL(text));
    if (/^file:\/\/\//i.test(text) && URL.canParse(text)) return parseFile(new URL(text));
    throw new Error('expected s3://BUCKET/PREFIX or file:///ABSOLUTE/PATH');
  } catch (error) {
    throw new Error(`invalid backup URL ${quoteText(text)}: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

function parseFile(url: URL): FileLocation {
  if (url.search !== '' || url.hash !== '') throw new Error('a file URL has no options');
  const directory = path.resolve(fileURLToPath(url));
  return { type: 'file', url: `file://${directory}`, directory };
}

function parseS3(url: URL): S3Location {
  if (url.port !== '' || !/^[\w.-]+$/.test(url.hostname)) {
    throw new Error('expected a bucket name after s3://; specify a server with ?endpoint=URL');
  }
  if (url.hash !== '') throw new Error('write "#" as %23');
  const options = url.searchParams;
  const unknown = [...options.keys()].find((name) => !S3_OPTIONS.includes(name));
  if (unknown !== undefined) {
    throw new Error(`unknown option ${quoteText(unknown)}; use ${S3_OPTIONS.join(', ')}`);
  }
  const endpoint = options.get('endpoint');
  if (endpoint !== null && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint))) {
    throw new Error('endpoint must be a URL that starts with http:// or https://');
  }
  const segments = decodeURIComponent(url.pathname).split('/').filter(Boolean);
  return {
    type: 's3',
    url: ['s3:/', url.hostname, ...segments].join('/'),
    bucket: url.hostname,
    prefix: segments.map((segment) => `${segment}/`).join(''),
    endpoint,
    region: options.get('region') || null,
    pathStyle: booleanOption(options, 'path-style'),
    usesProxy: booleanOption(options, 'proxy') ?? false,
    kmsKey: options.get('sse-kms-key') || null,
  };
}

function booleanOption(options: URLSearchParams, name: string): boolean | null {
  const value = options.get(name);
  if (value === null || value === 'true' || value === 'false')
    return value === null ? null : value === 'true';
  throw new Error(`${name} must be true or false`);
}
