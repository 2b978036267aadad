/** Parsing and validation of the URLs and credentials in flags. */
import { parseListenUrl } from '@conclave/sockets';

export function isHttpUrl(text: string): boolean {
  return URL.canParse(text) && ['http:', 'https:'].includes(new URL(text).protocol);
}

/** Returns an error for each of `urls` that is not an http or https URL. */
export function httpUrlErrors(flag: string, urls: readonly string[]): string[] {
  const invalid = urls.filter((url) => !isHttpUrl(url));
  return invalid.map((url) => `--${flag}: ${url} is not a valid http or https URL`);
}

/** Returns an error for each of `urls` that a server cannot listen on. */
export function listenUrlErrors(urls: readonly string[]): string[] {
  return urls.flatMap((url) => {
    try {
      parseListenUrl(url);
      return [];
    } catch (error) {
      return [(error as Error).message];
    }
  });
}

/** Splits `name:password`. Returns null if there is no colon. */
export function parseCredentials(text: string): { name: string; password: string } | null {
  const colon = text.indexOf(':');
  return colon < 0 ? null : { name: text.slice(0, colon), password: text.slice(colon + 1) };
}
