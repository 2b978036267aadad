/** Tests the benchmarks' own calls against the HTTP/2 server of Node.js. */
import { once } from 'node:events';
import * as http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { KvService, RangeRequest } from '@conclave/wire';
import { Connection, download } from './connection.js';

const TOKEN = 't'.repeat(200);
const RESPONSE_BYTES = 40_000;
const key = (text: string) => ({ key: Buffer.from(text) });

let server: http2.Http2Server;
let url: string;
let connection: Connection;
let seen: string[];

beforeEach(async () => {
  seen = [];
  server = http2.createServer().on('stream', (stream, headers) => {
    stream.on('error', () => undefined);
    void buffer(stream).then((body) => {
      const text = Buffer.from(RangeRequest.decode(body.subarray(5)).key).toString();
      seen.push(`${headers[':path']} ${String(headers['token'])} ${text}`);
      if (text === 'disconnect') return stream.session!.destroy();
      if (text === 'error') return stream.respond({ 'grpc-status': '3' }, { endStream: true });
      stream.respond({}, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.end(Buffer.alloc(RESPONSE_BYTES));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  connection = new Connection(url, { token: TOKEN });
});
afterEach(async () => {
  connection.close();
  await new Promise((resolve) => server.close(resolve));
});

test('sends more than the initial window, with the headers of each method', async () => {
  const requests = Array.from({ length: 40 }, (_, i) => {
    return [i % 3 === 2 ? KvService.put : KvService.range, String(i).padEnd(5_000)] as const;
  });
  const sizes = requests.map(([method, text]) => connection.measure(method as never, key(text)));
  expect(new Set(await Promise.all(sizes))).toEqual(new Set([RESPONSE_BYTES]));
  const expected = requests.map(([{ path }, text]) => `${path} ${TOKEN} ${text}`);
  expect(seen.sort()).toEqual(expected.sort());
});

test.each(['error', 'disconnect'])('rejects after %s, and continues', async (text) => {
  await expect(connection.measure(KvService.range, key(text))).rejects.toBeDefined();
  expect(await connection.measure(KvService.range, key('a'))).toBe(RESPONSE_BYTES);
});

test('a download returns the size of the response, or rejects', async () => {
  expect(await download({ urls: [url] }, KvService.range, key('a'))).toBe(RESPONSE_BYTES);
  await expect(download({ urls: [url] }, KvService.range, key('error'))).rejects.toThrow(
    'Range failed',
  );
});
