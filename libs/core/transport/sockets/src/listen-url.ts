/**
 * Parses etcd's listen URLs: `http://IP:port`, `https://IP:port`, `unix://path` and `unixs://path`.
 * `localhost` means 127.0.0.1.
 */
import { ConclaveError } from '@conclave/base';

export type ListenErrorCode = 'bad-url' | 'no-certificate' | 'listen-failed';
export class ListenError extends ConclaveError<ListenErrorCode> {}

export type ListenAddress =
  | {
      readonly type: 'tcp';
      readonly host: string;
      readonly port: number;
      readonly isTls: boolean;
    }
  | { readonly type: 'unix'; readonly path: string; readonly isTls: boolean };

const PORT_MAX = 65_535;

function badUrl(url: string, reason: string): ListenError {
  return new ListenError('bad-url', `cannot listen on ${JSON.stringify(url)}: ${reason}`, { url });
}

/** Throws a `ListenError` if `url` is invalid. Port 0 means any free port. */
export function parseListenUrl(url: string): ListenAddress {
  const split = url.indexOf('://');
  if (split < 0) throw badUrl(url, 'missing URL scheme');
  const scheme = url.slice(0, split);
  let rest = url.slice(split + 3);
  const isTls = scheme === 'https' || scheme === 'unixs';
  if (scheme === 'unix' || scheme === 'unixs') {
    if (rest === '') throw badUrl(url, 'missing socket path');
    return { type: 'unix', path: rest, isTls };
  }
  if (scheme !== 'http' && scheme !== 'https')
    throw badUrl(url, `unsupported URL scheme ${JSON.stringify(scheme)}`);
  if (rest.endsWith('/')) rest = rest.slice(0, -1);
  const colon = rest.lastIndexOf(':');
  const digits = rest.slice(colon + 1);
  const port = Number(digits);
  if (colon < 0 || !/^[0-9]{1,5}$/.test(digits) || port > PORT_MAX) {
    throw badUrl(url, `expected the form ${scheme}://IP:port`);
  }
  let host = rest.slice(0, colon);
  if (host.startsWith('[') && host.endsWith(']')) host = host.slice(1, -1).replace('%25', '%');
  if (host === 'localhost') host = '127.0.0.1';
  if (host === '') host = '0.0.0.0';
  return { type: 'tcp', host, port, isTls };
}

/** Returns advice for the operator on an error from `listen`. */
export function listenAdvice(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case 'EADDRINUSE':
      return 'stop the process that uses this address, or choose a different URL';
    case 'EADDRNOTAVAIL':
      return 'use an address of this machine, or 0.0.0.0 for all addresses';
    case 'EACCES':
      return 'use a port above 1023, or a writable directory for a socket';
    default:
      return 'choose a different URL';
  }
}

/** Returns etcd's error text if `text` is not a valid listen or advertise URL, or null. */
export function memberUrlError(text: string): string | null {
  const match = /^([a-z]+):\/\/([^/?#]*)(.*)$/i.exec(text.trim());
  if (!match || !['http', 'https', 'unix', 'unixs'].includes((match[1] as string).toLowerCase())) {
    return `URL scheme must be http, https, unix, or unixs: ${text}`;
  }
  const [, scheme, host, path] = match as unknown as [string, string, string, string];
  if (scheme.startsWith('unix')) return null;
  if (!/^(\[[^\]]+\]|[^:]*):\d+$/.test(host)) {
    return `URL address does not have the form "host:port": ${text}`;
  }
  if (path !== '' && path !== '/') return `URL must not contain a path: ${text}`;
  return null;
}
