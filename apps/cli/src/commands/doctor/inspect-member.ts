/** Collects one member's status, metrics, clock offset and certificate expiry. */
import { request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { type MemberFacts, MetricsText, acceptsIgnoredSettings } from '@conclave/diagnostics';
import { httpDialOptions, peerCertificate } from '@conclave/sockets';
import { MaintenanceService, type Member, type StatusResponse } from '@conclave/wire';
import type { ConnectionSettings } from '../../shared/connection/connection-settings.js';
import { type Endpoints, isRefused } from '../../shared/connection/endpoints.js';
import { LoginError, failureText } from '../../shared/subcommand/errors.js';
import { type BoundedConnection, memberTimeoutMs } from './deadline.js';

const BODY_BYTES_MAX = 32 * 1024 * 1024;

export interface HttpPage {
  readonly status: number;
  readonly body: string;
  /**
   * How far the server's clock is ahead of the local one, in milliseconds; null without a Date
   * header.
   */
  readonly clockMs: number | null;
  readonly certificateEndMs: number | null;
}

/** Sends an HTTP GET. Returns null if there is no response, and passes any socket error to `onError`. */
export function httpGet(
  url: string,
  { tls, deadline, commandTimeoutMs }: BoundedConnection,
  onError?: (error: NodeJS.ErrnoException) => void,
): Promise<HttpPage | null> {
  const target = new URL(url);
  const isTls = target.protocol === 'https:';
  const host = target.hostname.replace(/^\[|\]$/g, '');
  if (deadline?.silent.has(target.origin)) return Promise.resolve(null);
  const silenceMs = memberTimeoutMs(commandTimeoutMs);
  const timeoutMs = deadline?.share(2 * silenceMs) ?? 2 * silenceMs;
  return new Promise((resolve) => {
    const none = (): void => resolve(null);
    try {
      const trust = isTls && tls !== null ? tls.dialOptions(host) : {};
      const options = { timeout: silenceMs, ...httpDialOptions(target, trust) };
      const request = (isTls ? tlsRequest : plainRequest)(target, options);
      const timer = setTimeout(() => request.destroy(), timeoutMs);
      request.on('timeout', () => {
        deadline?.silent.add(target.origin);
        request.destroy();
      });
      request.on('error', (error) => {
        onError?.(error);
        none();
      });
      request.on('close', () => {
        clearTimeout(timer);
        none();
      });
      request.on('response', (response) => {
        const clockMs = clockOf(response.headers.date, Date.now());
        const certificateEndMs = isTls ? endOf(response.socket as TLSSocket) : null;
        const parts: Buffer[] = [];
        let bytes = 0;
        response.on('data', (part: Buffer) => {
          bytes += part.length;
          if (bytes > BODY_BYTES_MAX) request.destroy();
          else parts.push(part);
        });
        response.on('error', none);
        response.on('end', () => {
          const body = Buffer.concat(parts).toString();
          resolve({ status: response.statusCode ?? 0, body, clockMs, certificateEndMs });
        });
      });
      request.end();
    } catch {
      none();
    }
  });
}

/** The Date header has whole seconds, so assume the middle of the second. */
function clockOf(date: string | undefined, nowMs: number): number | null {
  const ms = Date.parse(date ?? '');
  return Number.isNaN(ms) ? null : ms + 500 - nowMs;
}

function endOf(socket: TLSSocket): number | null {
  try {
    return peerCertificate(socket)?.notAfterMs ?? null;
  } catch {
    // With --insecure-skip-tls-verify, the certificate may be malformed.
    return null;
  }
}

/** `others` has the statuses or errors that the given endpoints have already returned. */
export async function inspectMember(
  endpoints: Endpoints,
  connection: ConnectionSettings,
  member: Member,
  others: ReadonlyMap<string, StatusResponse | string>,
): Promise<MemberFacts> {
  const errors: string[] = [];
  const urls = member.clientURLs.map((url) => url.replace(/\/$/, ''));
  let found: { readonly url: string; readonly status: StatusResponse } | null = null;
  for (const url of urls) {
    const status = others.get(url) ?? (await statusAt(endpoints, url));
    if (typeof status === 'string') errors.push(`${url}: ${status}`);
    else if (status.header?.memberId !== member.ID)
      errors.push(`${url}: a different member responded`);
    else found ??= { url, status };
  }
  // A given endpoint may reach the member through a forwarded port or a local name.
  for (const [url, status] of others) {
    if (typeof status !== 'string' && status.header?.memberId === member.ID)
      found ??= { url, status };
  }
  const known = { member, faults: errors, hash: null };
  if (found === null) {
    return { ...known, url: null, status: null, ...NOTHING };
  }
  const facts = { ...known, ...found, ...(await metricsAt(found.url, connection, member)) };
  if (!acceptsIgnoredSettings(facts.metrics)) return facts;
  return { ...facts, commandLine: await commandLineAt(found.url, connection) };
}

async function commandLineAt(url: string, connection: ConnectionSettings): Promise<string[]> {
  const page = await httpGet(`${url}/debug/vars`, connection);
  try {
    return (JSON.parse(page?.body ?? '') as { cmdline: unknown[] }).cmdline.map(String);
  } catch {
    // A proxy may hide this page.
    return [];
  }
}

const NOTHING = { metrics: null, clockMs: null, certificateEndMs: null };

/**
 * Returns an error message if there is no status. Rejects on an authentication or permission error,
 * which every member would return.
 */
export async function statusAt(
  endpoints: Endpoints,
  url: string,
): Promise<StatusResponse | string> {
  if (!/^https?:\/\/[^/?#\s]+$/.test(url)) return 'not a valid client URL';
  try {
    const timeoutMs = memberTimeoutMs(endpoints.connection.commandTimeoutMs);
    const request = { withErrorDetails: true };
    return await endpoints.requestAt(url, MaintenanceService.status, request, { timeoutMs });
  } catch (error) {
    if (error instanceof LoginError) throw error;
    if (isRefused(error))
      throw new Error(`${failureText(error)}; run the command with --user root`);
    return failureText(error);
  }
}

export async function metricsAt(
  url: string,
  connection: ConnectionSettings,
  member: Member,
): Promise<Pick<MemberFacts, 'metrics' | 'clockMs' | 'certificateEndMs'>> {
  const page = await httpGet(`${url}/metrics`, connection);
  if (page === null) return NOTHING;
  const { clockMs, certificateEndMs } = page;
  const metrics = page.status === 200 ? new MetricsText(page.body) : null;
  // A gateway forwards Status requests but serves its own metrics.
  const id = metrics?.label('etcd_server_id', 'server_id') ?? null;
  if (id !== member.ID.toString(16)) return { ...NOTHING, certificateEndMs };
  return { metrics, clockMs, certificateEndMs };
}
