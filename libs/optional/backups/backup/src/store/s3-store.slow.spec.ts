// The ways in which S3 servers differ, with a mock on loopback.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, type ServerResponse, createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { checkStore } from './check-store.js';
import type { ObjectStore } from './object-store.js';
import { openObjectStore } from './open-store.js';

type Failure = readonly [status: number, code: string];

const BODY = Uint8Array.of(1);
const directory = mkdtempSync(join(tmpdir(), 'conclave-s3-'));
const credentials = join(directory, 'credentials');
const objects = new Map<string, Buffer>();
let reject: (request: IncomingMessage, body: Buffer) => Failure | false;
let listing: 'tokens' | 'no-tokens' | 'version-1' | 'first-page' | 'empty';
let quirk: 'versions' | 'ignores-range' | null;
let store: ObjectStore;

function listingXml(query: URLSearchParams): string {
  if (listing === 'empty') return '';
  const honored = {
    tokens: ['continuation-token', 'start-after'],
    'no-tokens': ['start-after', 'marker'],
    'version-1': ['marker'],
    'first-page': [],
  }[listing];
  const after = honored.map((name) => query.get(name)).find(Boolean) ?? '';
  const prefix = query.get('prefix') ?? '';
  const keys = [...objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
  const page = keys.slice(0, Math.min(2, Number(query.get('max-keys'))));
  const tag = (name: string, text: unknown): string => `<${name}>${String(text)}</${name}>`;
  const token = listing === 'tokens' ? tag('NextContinuationToken', page.at(-1)) : '';
  const modified = tag('LastModified', new Date().toISOString());
  const contents = page.map((key) => tag('Contents', tag('Key', key) + modified)).join('');
  return tag('ListBucketResult', tag('IsTruncated', keys.length > page.length) + token + contents);
}

async function serve(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const body = await buffer(request);
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
  const key = pathname.replace(/^\/b\/?/, '');
  const isTaken = 'if-none-match' in request.headers && objects.has(key);
  const isMissing = request.method === 'GET' && key !== '' && !objects.has(key);
  const failure =
    reject(request, body) ||
    (isTaken && [412, 'PreconditionFailed']) ||
    (isMissing && [404, 'NoSuchKey']);
  if (failure) {
    return response.writeHead(Number(failure[0])).end(`<Error><Code>${failure[1]}</Code></Error>`);
  }
  const offset = quirk === 'ignores-range' ? null : request.headers.range?.match(/\d+/);
  if (offset) return response.writeHead(206).end(objects.get(key)?.subarray(Number(offset)));
  if (quirk === 'versions') response.setHeader('x-amz-delete-marker', 'true');
  if (request.method === 'GET') return response.end(objects.get(key) ?? listingXml(searchParams));
  if (request.method === 'PUT') objects.set(key, body);
  else objects.delete(key);
  return response.end();
}

const server = createServer((request, response) => void serve(request, response));

function useKey(id: string): void {
  writeFileSync(credentials, `[default]\naws_access_key_id=${id}\naws_secret_access_key=${id}\n`);
}

function open(options = ''): void {
  const { port } = server.address() as AddressInfo;
  store = openObjectStore(`s3://b?region=r&endpoint=http://127.0.0.1:${port}${options}`);
}

const names = async (options = {}): Promise<string> =>
  (await store.list('', options)).map(({ name }) => name).join('');

/** Returns the results of the checks that did not pass. */
async function checked(): Promise<Record<string, string>> {
  const checks = await checkStore(store, new AbortController().signal);
  const others = checks.filter(({ result }) => result !== 'ok');
  return Object.fromEntries(others.map(({ name, result }) => [name, result]));
}

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
beforeEach(() => {
  const files = { AWS_SHARED_CREDENTIALS_FILE: credentials, AWS_CONFIG_FILE: credentials };
  jest.replaceProperty(process, 'env', { ...files, AWS_EC2_METADATA_DISABLED: 'true' });
  useKey('first');
  objects.clear();
  reject = () => false;
  listing = 'tokens';
  quirk = null;
  open();
});
afterEach(() => {
  store.close();
  jest.restoreAllMocks();
});
afterAll(() => {
  server.close();
  rmSync(directory, { recursive: true });
});

test.each(['tokens', 'no-tokens', 'version-1'] as const)('lists all pages with %s', async (how) => {
  listing = how;
  for (const name of 'abcdefg') objects.set(name, Buffer.of(1));
  expect(await names({ after: 'c' })).toBe('defg');
  expect(await names()).toBe('abcdefg');
  expect(await names({ after: 'a', limit: 3 })).toBe('bcd');
  expect(await checked()).toEqual({});
  expect(objects.size).toBe(7);
});

test.each(['first-page', 'empty'] as const)('a listing fails if it is only the %s', async (how) => {
  listing = how;
  for (const name of 'abc') objects.set(name, Buffer.of(1));
  await expect(names()).rejects.toThrow('the server returned an incomplete listing');
  expect(await checked()).toMatchObject({ list: 'failed' });
});

test('sends the checksum for Object Lock, and the KMS key', async () => {
  store.close();
  open('&sse-kms-key=alias/backups');
  reject = ({ headers }, body) =>
    (headers['content-md5'] !== createHash('md5').update(body).digest('base64') ||
      headers['x-amz-server-side-encryption'] !== 'aws:kms' ||
      headers['x-amz-server-side-encryption-aws-kms-key-id'] !== 'alias/backups') && [400, 'Bad'];
  expect(await store.create('a', BODY)).toBe(true);
});

test('connects through HTTPS_PROXY only with proxy=true', async () => {
  const tunnels: string[] = [];
  const { port } = server.address() as AddressInfo;
  const proxy = createServer().on('connect', ({ url = '', headers }, socket) => {
    tunnels.push(`${url} ${headers['proxy-authorization']}`);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  process.env['HTTPS_PROXY'] = `http://u:p@127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  for (const options of ['', '&proxy=true']) {
    store.close();
    open(options);
    expect(await store.create(`a${options.length}`, BODY)).toBe(true);
  }
  expect(tunnels).toEqual([`127.0.0.1:${port} Basic ${btoa('u:p')}`]);
  proxy.close();
});

test('stops sending a condition that the server rejects', async () => {
  let rejected = 0;
  reject = ({ headers }) => 'if-none-match' in headers && ++rejected > 0 && [501, 'NotImplemented'];
  expect(await checked()).toEqual({ 'conditional write': 'warning' });
  expect(rejected).toBe(1);
});

test('reads credentials again after they were rotated in their file', async () => {
  await store.create('a', BODY);
  reject = ({ headers }) => !headers.authorization?.includes('=second/') && [403, 'AccessDenied'];
  await expect(store.create('b', BODY)).rejects.toThrow('AccessDenied');
  useKey('second');
  expect(await store.create('b', BODY)).toBe(true);
});

test.each([
  ['PUT', { write: 'failed', read: 'skipped' }],
  ['DELETE', { delete: 'failed', 'delete of a missing object': 'failed' }],
])('the check finds that %s is denied', async (denied, expected) => {
  reject = ({ method }) => method === denied && [403, 'AccessDenied'];
  expect(await checked()).toMatchObject(expected);
});

test('a missing bucket is an error, not an empty store', async () => {
  reject = () => [404, 'NoSuchBucket'];
  await expect(store.list('')).rejects.toThrow('create the bucket');
  await expect(store.read('a')[Symbol.asyncIterator]().next()).rejects.toThrow('create the bucket');
});

test('deletes a missing object although the server returns 404, unless the bucket is missing', async () => {
  reject = () => [404, 'NoSuchKey'];
  await store.delete('a');
  reject = () => [404, 'NoSuchBucket'];
  await expect(store.delete('a')).rejects.toThrow('create the bucket');
});

test.each([
  ['GET', 'read of a missing object'],
  ['DELETE', 'delete of a missing object'],
])('the check finds that %s of a missing object is denied', async (denied, check) => {
  reject = ({ method, url }) => method === denied && /absent/.test(url ?? '') && [403, 'Denied'];
  expect(await checked()).toEqual({ [check]: 'failed' });
});

test.each([
  ['versions', { delete: 'warning' }],
  ['ignores-range', { 'resumed read': 'warning' }],
] as const)('the check finds a server with the quirk %s', async (how, expected) => {
  quirk = how;
  expect(await checked()).toEqual(expected);
});
