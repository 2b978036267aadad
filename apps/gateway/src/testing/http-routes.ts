/** The rows of the access matrix for HTTP routes. */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { decodeUtf8 } from '@conclave/base';
import type { MethodRow } from '@conclave/wire';
import { KEY } from '../../../../libs/core/server/api/src/testing/sample-requests.js';

const SECRET = decodeUtf8(KEY);
const LOCK_ID = 'a'.repeat(20);

const PLAIN_ROUTES = [
  ['GET', `/api/keys/${SECRET}`],
  ['HEAD', `/api/keys/${SECRET}`],
  ['GET', `/api/keys?key=${SECRET}&wait=1&after=2-2-0`],
  ['PUT', `/api/keys/${SECRET}`],
  ['PUT', `/api/keys/${SECRET}?ttl=60`],
  ['DELETE', `/api/keys/${SECRET}`],
  ['DELETE', `/api/keys/${SECRET}?lock=${SECRET}@2`],
  ['POST', '/api/txn'],
  ['POST', `/api/txn?lock=${SECRET}@2`],
  ['POST', `/api/renew/${SECRET}`],
  ['GET', `/api/locks/${SECRET}`],
  ['PUT', `/api/locks/${SECRET}?id=${LOCK_ID}&wait=1`],
  ['POST', `/api/locks/${SECRET}?id=${LOCK_ID}`],
  ['DELETE', `/api/locks/${SECRET}?id=${LOCK_ID}`],
  ['GET', '/api/list?prefix='],
  ['GET', `/api/list?prefix=${SECRET}&page=2-2-0.AA`],
  ['GET', '/api/list?prefix=&delimiter=/'],
  ['GET', '/api/events?prefix='],
  ['GET', `/api/events?key=${SECRET}&after=2-2-0`],
] as const;

export function bodyOf(route: string): string | undefined {
  if (!route.startsWith('/api/txn')) return undefined;
  return JSON.stringify({ if: [{ key: SECRET, revision: 2 }], delete: [{ key: SECRET }] });
}

/** A condition turns a write into a transaction, and a renewal requires one. */
export function conditionsOf(method: string, route: string): Record<string, string>[] {
  if (!route.startsWith('/api/') || bodyOf(route) || method === 'GET' || method === 'HEAD')
    return [{}];
  return method === 'POST' ? [{ 'if-match': '2' }] : [{}, { 'if-match': '2' }];
}

/** The routes that are not generated from an RPC. `/v2/members` needs any user to read. */
export const HTTP_ROUTES: readonly (readonly [string, string, MethodRow['permission']])[] = [
  ['GET', '/v2/keys/a', 'admin'],
  ['GET', '/v2/keys/a?quorum=true', 'admin'],
  ['GET', '/v2/keys/a?wait=true', 'admin'],
  ['PUT', '/v2/keys/a?value=1', 'admin'],
  ['POST', '/v2/keys/a?value=1', 'admin'],
  ['DELETE', '/v2/keys/a', 'admin'],
  ['GET', '/v2/stats/store', 'admin'],
  ['DELETE', '/v2/members/1', 'admin'],
  ['GET', '/v2/members', 'user'],
  ['GET', '/v2/machines', 'user'],
  ...PLAIN_ROUTES.map(([method, route]) => [method, route, 'keys'] as const),
];

/** The paths that need no user. */
export const PUBLIC_PATHS = [
  '/api/openapi.json',
  '/conclave/calls',
  '/console/',
  '/debug/pprof/',
  '/debug/recovery',
  '/debug/top',
  '/debug/vars',
  '/health',
  '/livez',
  '/metrics',
  '/readyz',
  '/v2/stats/self',
  '/v2/stats/leader',
  '/version',
];

const ENDPOINT_PACKAGES = [
  'core/transport/client-endpoints',
  ...['http-api', 'v2/v2-http', 'console/console-server', 'pprof'].map(
    (name) => `optional/${name}`,
  ),
];

/** Returns the paths in the source of the endpoints, because most endpoints have no table of routes. */
export function pathsInSource(packages = ENDPOINT_PACKAGES): string[] {
  return packages.flatMap((name) => {
    const folder = join(
      __dirname,
      '../../../../libs',
      name.includes('/src') ? name : `${name}/src`,
    );
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
      (file) => file.endsWith('.ts') && !/spec|testing/.test(file),
    );
    return files.flatMap(
      (file) =>
        readFileSync(join(folder, file), 'utf8').match(/(?<=')\/[a-z][a-z\d/]+(?=')/g) ?? [],
    );
  });
}
