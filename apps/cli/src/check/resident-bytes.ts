/** Reads a server's resident memory from its metrics. */
import * as http from 'node:http';
import * as https from 'node:https';
import { httpDialOptions } from '@conclave/sockets';
import { ExitFault } from '../subcommand/errors.js';
import type { Connection } from '../connection/connection-settings.js';

const METRIC = 'process_resident_memory_bytes';
const BODY_BYTES_MAX = 16 * 1024 * 1024;

/** Queries the first endpoint. */
export async function residentBytes({
  endpoints,
  tls,
  dialTimeoutMs,
}: Connection): Promise<number> {
  const url = new URL('/metrics', endpoints[0]);
  const body = await new Promise<string>((resolve, reject) => {
    const told = (response: http.IncomingMessage): void => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => {
        text += piece;
        if (text.length > BODY_BYTES_MAX)
          response.destroy(new Error('the response exceeds 16 MiB'));
      });
      response.on('error', reject).on('end', () => resolve(text));
    };
    const options = { timeout: dialTimeoutMs };
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const request =
      url.protocol === 'https:'
        ? https.get(url, { ...options, ...httpDialOptions(url, tls?.dialOptions(host)) }, told)
        : http.get(url, options, told);
    request.on('timeout', () => request.destroy(new Error('request timed out')));
    request.on('error', reject);
  }).catch((error: Error) => {
    throw new ExitFault(`could not read ${url.href}: ${error.message}`, 1);
  });
  const value = Number(new RegExp(`^${METRIC}(?:\\{.*\\})? (\\S+)`, 'm').exec(body)?.[1]);
  if (value > 0) return value;
  throw new ExitFault(`${url.href} does not report ${METRIC}`, 1);
}
