/**
 * Runs random calls against node:http2, @grpc/grpc-js and Conclave's server, and fuzzes responses.
 * A call may fail, but must end exactly once and never throw.
 */
import * as http2 from 'node:http2';
import type { AddressInfo } from 'node:net';

import { type MethodDefinition, Server, ServerCredentials } from '@grpc/grpc-js';

import { Status } from '@conclave/base';

import { Flag, Frame } from '@conclave/grpc';
import { type FuzzRandom, mutate, seeded } from '../../../core/transport/grpc/src/testing/fuzz.js';
import { startRig } from '../../../core/transport/grpc/src/testing/echo.js';
import {
  type RecordedCall,
  ModelServer,
  nextIteration,
} from '../../../core/transport/grpc/src/testing/model-server.js';
import {
  data,
  type Fields,
  frame,
  headers,
  message,
  setting,
  SETTINGS,
  uint32,
} from '../../../core/transport/grpc/src/testing/wire.js';
import { GrpcChannel } from './grpc-channel.js';

jest.setTimeout(60_000);

/** Echoes every message. */
interface EchoServer {
  readonly port: number;
  close(): unknown;
}

const same = (bytes: Buffer): Buffer => bytes;

async function grpcJs(): Promise<EchoServer> {
  const server = new Server({ 'grpc.max_receive_message_length': -1 });
  const method: MethodDefinition<Buffer, Buffer> = {
    path: '/test.Echo/Bidi',
    requestStream: true,
    responseStream: true,
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
  server.addService(
    { Bidi: method },
    {
      Bidi: (call: NodeJS.ReadWriteStream) => {
        call.on('data', (bytes: Buffer) => call.write(bytes));
        call.on('end', () => call.end());
        call.on('error', () => undefined);
      },
    },
  );
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return { port, close: () => server.forceShutdown() };
}

/**
 * Starts a server with unusual settings that change during calls. The stream limit is constant,
 * because lowering it makes the server refuse streams in flight.
 */
async function nodeHttp2(random: FuzzRandom): Promise<EchoServer> {
  const maxConcurrentStreams = 1 + random.below(20);
  const settings = (): http2.Settings => ({
    maxConcurrentStreams,
    headerTableSize: [0, 64, 4096][random.below(3)] as number,
    initialWindowSize: [100, 1000, 65_535, 1 << 20][random.below(4)] as number,
  });
  const server = http2.createServer({ settings: settings() });
  server.on('stream', (stream) => {
    if (random.below(5) === 0) stream.session?.settings(settings());
    stream.on('error', () => undefined);
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    const fields = { ':status': 200, 'content-type': 'application/grpc' };
    stream.respond(fields, { waitForTrailers: true });
    stream.pipe(stream);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const close = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()));
  return { port: (server.address() as AddressInfo).port, close };
}

async function runRandomCall(channel: GrpcChannel, random: FuzzRandom): Promise<void> {
  const metadata = new Map(random.below(3) === 0 ? [[`x-${random.below(9)}`, 'v'.repeat(40)]] : []);
  const timeoutMs = random.below(2) === 0 ? { timeoutMs: 50_000 + random.below(3) } : {};
  const stream = channel.stream('/test.Echo/Bidi', { metadata, ...timeoutMs });
  const large = random.below(15) === 0 ? 400_000 : 300;
  const sent = Array.from({ length: random.below(6) }, () => random.bytes(random.below(large)));
  if (random.below(8) === 0) {
    stream.cancel();
    await expect(stream.next()).rejects.toMatchObject({ code: Status.CANCELLED });
    return;
  }
  const writes = (async () => {
    for (const bytes of sent) await stream.send(bytes);
    stream.end();
  })();
  let read = 0;
  for await (const bytes of stream) {
    expect(Buffer.compare(bytes, sent[read++] as Buffer)).toBe(0);
    if (random.below(4) === 0) await nextIteration();
  }
  await writes;
  expect(read).toBe(sent.length);
}

test.each(['grpc-js', 'node:http2', 'our own server'])('%s echoes random calls', async (kind) => {
  const random = seeded();
  const server =
    kind === 'grpc-js'
      ? await grpcJs()
      : kind === 'node:http2'
        ? await nodeHttp2(random)
        : // With the smallest window, the client sends more window updates than the default allows.
          await startRig({ limits: { floodPer10s: 1_000_000 } });
  const channel = new GrpcChannel(`127.0.0.1:${server.port}`, {
    windowBytes: [65_535, 1000, 1 << 20][random.below(3)] as number,
  });
  for (let round = 0; round < 5; round++) {
    await Promise.all(Array.from({ length: 60 }, () => runRandomCall(channel, random)));
  }
  channel.close();
  await server.close();
});

const RESPONSE_HEADERS: Fields = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
];
const END = Flag.END_STREAM | Flag.END_HEADERS;

/** A server's responses to four calls. */
const CONVERSATION = Buffer.concat([
  SETTINGS,
  headers(1, RESPONSE_HEADERS),
  data(1, message('one')),
  frame(Frame.SETTINGS, 0, 0, Buffer.concat([setting(4, 9), setting(3, 3), setting(1, 0)])),
  headers(3, RESPONSE_HEADERS, 0),
  frame(Frame.CONTINUATION, 4, 3),
  headers(1, [['grpc-status', '0']], END),
  frame(Frame.WINDOW_UPDATE, 0, 5, uint32(100)),
  data(3, Buffer.concat([Buffer.from([1]), message('two'), Buffer.alloc(1)]), Flag.PADDED),
  frame(Frame.RST_STREAM, 0, 5, uint32(7)),
  frame(Frame.PING, 0, 0, Buffer.alloc(8)),
  headers(
    3,
    [
      ['grpc-status', '5'],
      ['grpc-message', 'none%20here'],
    ],
    END,
  ),
  frame(Frame.GOAWAY, 0, 0, Buffer.alloc(8)),
]);

test('ends every call exactly once when responses are corrupted', async () => {
  const random = seeded();
  const inputs = Number(process.env['FUZZ_INPUTS'] ?? 2000);
  let good = 0;
  for (let done = 0; done < inputs; done++) {
    const server = new ModelServer();
    const calls: RecordedCall[] = [];
    for (let i = 0; i < 4; i++) {
      const one = server.request('/a.B/C', new Map(), i === 3 ? 60_000 : null);
      one.call.send(Buffer.alloc(20));
      one.call.halfClose();
      calls.push(one);
    }
    await nextIteration();
    const bytes = mutate(random, CONVERSATION, SETTINGS.length);
    const cut = done % 3 === 0 ? 1 + random.below(bytes.length) : bytes.length;
    for (let at = 0; at < bytes.length; at += cut) {
      server.sockets[0]?.receive(bytes.subarray(at, at + cut));
      if (random.below(4) === 0) await nextIteration();
    }
    await nextIteration();
    if (calls[0]?.end === '0 handler: ') good++;
    server.close();
    if (calls.some(({ ends }) => ends !== 1)) {
      const ends = calls.map((one) => `${one.ends} ${one.end}`).join('; ');
      throw new Error(`input ${done}: ${ends}: ${bytes.toString('hex')}`);
    }
  }
  expect(good).toBeGreaterThan(inputs / 10);
  expect(good).toBeLessThan(inputs);
});
