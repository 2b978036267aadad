/** Reads and writes a key over each protocol whose histories Porcupine checks. */
import { randomBytes } from 'node:crypto';
import { decodeUtf8, encodeUtf8, formatSessionUuid } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { KvService } from '@conclave/wire';
import { RawClient } from '../clients/raw-client.js';
import { modRevisionEquals, putOf, putOp } from '../cluster/steady-client.js';

const DEADLINE_MS = 4_000;

export interface RegisterPath {
  readonly name: string;
  /** A missing key has an empty value and revision 0. */
  get(key: string): Promise<{ value: string; revision: number }>;
  /** With `revision`, returns false and writes nothing if the key has another one. */
  put(key: string, value: string, revision?: number): Promise<boolean>;
  close(): void;
}

function rpcPath(name: string, client: Pick<RawClient, 'call' | 'close'>): RegisterPath {
  return {
    name,
    async get(key) {
      const [kv] = (await client.call(KvService.range, { key: encodeUtf8(key) })).kvs;
      return {
        value: kv === undefined ? '' : decodeUtf8(kv.value),
        revision: kv?.modRevision ?? 0,
      };
    },
    async put(key, value, revision) {
      if (revision === undefined) {
        await client.call(KvService.put, putOf(key, value));
        return true;
      }
      const txn = { compare: [modRevisionEquals(key, revision)], success: [putOp(key, value)] };
      return (await client.call(KvService.txn, txn)).succeeded;
    },
    close: () => client.close(),
  };
}

/** At a gateway, the reads use its cache. */
export function grpcPath(url: string): RegisterPath {
  return rpcPath(`gRPC ${url}`, new RawClient(url, { deadlineMs: DEADLINE_MS }));
}

/** The SDK repeats a write on another endpoint, with its write ID. */
export function sdkPath(endpoints: readonly string[]): RegisterPath {
  const client = new Client({ endpoints, timeoutMs: 2 * DEADLINE_MS });
  return rpcPath('SDK', {
    call: (method, fields) => client.request(method, fields),
    close: () => client.close(),
  });
}

/** Sends a request to each server in turn, with one write ID, until one gives a definite answer. */
export function httpPath(urls: readonly string[]): RegisterPath {
  async function send(key: string, request: RequestInit, ...statuses: number[]) {
    for (const url of urls) {
      try {
        const signal = AbortSignal.timeout(DEADLINE_MS);
        const response = await fetch(`${url}/api/keys/${key}`, { ...request, signal });
        const { status, headers } = response;
        const text = await response.text();
        if (statuses.includes(status)) return { status, text, etag: headers.get('etag') ?? '' };
      } catch {
        // The server is down or slow.
      }
    }
    throw new Error('no server gave a definite answer');
  }
  return {
    name: `HTTP ${urls[0]}`,
    async get(key) {
      const { status, text, etag } = await send(key, {}, 200, 404);
      if (status === 404) return { value: '', revision: 0 };
      return { value: text, revision: Number(etag.replaceAll('"', '')) };
    },
    async put(key, body, revision) {
      const headers = {
        'write-id': formatSessionUuid(Date.now(), randomBytes(10).toString('hex')),
        ...(revision === 0 && { 'if-none-match': '*' }),
        ...(revision !== undefined && revision > 0 && { 'if-match': `"${revision}"` }),
      };
      return (await send(key, { method: 'PUT', body, headers }, 200, 201, 204, 412)).status !== 412;
    },
    close() {},
  };
}
