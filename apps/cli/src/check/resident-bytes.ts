/** Reads a server's resident memory from its metrics. */
import * as http from 'node:http';
import * as https from 'node:https';
import { httpDialOptions } from '@conclave/sockets';
import { ExitError } from '../subcommand/errors.js';
import type { ConnectionSettings } from '../connection/connection-settings.js';

const METRIC = 'process_resident_memory_bytes';
const BODY_BYTES_MAX = 16 * 1024 * 1024;

/** Queries the first endpoint. */
export async function residentBytes({
  endpoints,
  tls,
  dialTimeoutMs,
}: ConnectionSettings): Promise<number> {
  const url = new URL('/metrics', endpoints[0]);
  const body = await new Promise<string>((resolve, reject) => {
    const onResponse = (response: http.IncomingMessage): void => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        text += chunk;
        if (text.length > BODY_BYTES_MAX)
          response.destroy(new Error('the response exceeds 16 MiB'));
      });
      response.on('error', reject).on('end', () => resolve(text));
    };
    const options = { timeout: dialTimeoutMs };
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const request =
      url.protocol === 'https:'
        ? https.get(
            url,
            { ...options, ...httpDialOptions(url, tls?.dialOptions(host)) },
            onResponse,
          )
        : http.get(url, options, onResponse);
    request.on('timeout', () => request.destroy(new Error('request timed out')));
    request.on('error', reject);
  }).catch((error: Error) => {
    throw new ExitError(`could not read ${url.href}: ${error.message}`, 1);
  });
  const value = Number(new RegExp(`^${METRIC}(?:\\{.*\\})? (\\S+)`, 'm').exec(body)?.[1]);
  if (value > 0) return value;
  throw new ExitError(`${url.href} does not report ${METRIC}`, 1);
}
