/** Finds the setting that selects the S3 server, so that a connection error can name it. */
import type { S3Location } from './store-url.js';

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
