/**
 * Runs random calls from node:http2 and @grpc/grpc-js, which must all be echoed, and fuzzes
 * requests, which may at worst close their connection.
 */
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { connect } from 'node:net';

import { Client, credentials, Metadata } from '@grpc/grpc-js';

import { Flag } from '../http2/frames.js';
import { HpackDecoder } from '../hpack/hpack-decoder.js';
import { grpcLimits } from '../limits.js';
import { mutate, seeded } from '../testing/fuzz.js';
import { type Rig, startRig } from '../testing/echo.js';
import {
  block,
  call,
  data,
  field,
  frame,
  headers,
  HELLO,
  message,
  REQUEST,
  requestTo,
  setting,
  uint32,
  Wire,
  createSharedBuffers,
} from '../testing/wire.js';

const ONE_BYTE = new Uint8Array(1);

let rig: Rig;
const open: { destroy(): unknown }[] = [];

beforeEach(async () => {
  rig = await startRig();
});
afterEach(async () => {
  for (const each of open.splice(0)) each.destroy();
  await rig.close();
});

function session(settings = {}): ClientHttp2Session {
  const made = connectHttp2(`http://127.0.0.1:${rig.port}`, { settings });
  made.on('error', () => undefined);
  open.push(made);
  return made;
}

function request(
  via: ClientHttp2Session,
  body: Buffer,
  cuts: number[],
  extra = {},
): Promise<Buffer> {
  return new Promise((resolve) => {
    const fields = { ':method': 'POST', ':path': '/test.Echo/Bidi', te: 'trailers', ...extra };
    const stream = via.request({ 'content-type': 'application/grpc', ...fields });
    const got: Buffer[] = [];
    stream.on('data', (chunk: Buffer) => got.push(chunk));
    stream.on('error', () => undefined);
    stream.on('close', () => resolve(Buffer.concat(got)));
    let at = 0;
    for (const cut of cuts) {
      stream.write(body.subarray(at, at + cut));
      at += cut;
    }
    stream.end(body.subarray(at));
  });
}

jest.setTimeout(30_000);

test('echoes node:http2 calls with random chunking, headers and settings', async () => {
  const random = seeded();
  for (let round = 0; round < 6; round++) {
    const via = session({
      headerTableSize: [0, 64, 4096, 65_536][random.below(4)],
      initialWindowSize: [0, 1000, 65_535, 1 << 20][1 + random.below(3)],
    });
    const calls = Array.from({ length: 1 + random.below(40) }, async () => {
      const count = random.below(6);
      const large = random.below(10) === 0 ? 60_000 : 300;
      const body = Buffer.concat(
        Array.from({ length: count }, () => message(random.bytes(random.below(large)))),
      );
      const cuts = Array.from({ length: random.below(8) }, () => random.below(30));
      const extra = random.below(2)
        ? { [`x-${random.below(5)}`]: 'v'.repeat(random.below(300)) }
        : {};
      expect((await request(via, body, cuts, extra)).equals(body)).toBe(true);
    });
    await Promise.all(calls);
  }
});

test('echoes concurrent grpc-js calls while others are cancelled', async () => {
  const random = seeded();
  const client = new Client(`127.0.0.1:${rig.port}`, credentials.createInsecure());
  const same = (value: Buffer): Buffer => value;
  const calls = Array.from({ length: 150 }, async () => {
    const body = random.bytes(random.below(random.below(20) === 0 ? 100_000 : 500));
    const metadata = new Metadata();
    if (random.below(3) === 0) metadata.add('token', `t${random.below(1000)}`);
    const deadline = Date.now() + 50_000 + random.below(1000);
    const path = '/test.Echo/Unary';
    const isCancelled = random.below(8) === 0;
    await new Promise<void>((resolve) => {
      const options = { deadline };
      const pending = client.makeUnaryRequest(
        path,
        same,
        same,
        body,
        metadata,
        options,
        (error, got) => {
          if (!isCancelled) expect([error, got?.equals(body)]).toEqual([null, true]);
          resolve();
        },
      );
      if (isCancelled) setImmediate(() => pending.cancel());
    });
  });
  await Promise.all(calls);
  client.close();
});

test('responds identically for every input chunk size', async () => {
  const calls = Array.from({ length: 40 }, (_, i) => call(2 * i + 1, `text ${i}`));
  const bytes = Buffer.concat([HELLO, ...calls]);
  const transcripts = [bytes.length, 1, 13, 1000].map((cut) => {
    const wire = new Wire();
    for (let at = 0; at < bytes.length; at += cut) wire.feed(bytes.subarray(at, at + cut));
    return wire.transcript();
  });
  for (const transcript of transcripts) expect(transcript).toEqual(transcripts[0]);
  expect(transcripts[0]?.length).toBe(81);
  const socket = connect(rig.port, '127.0.0.1');
  open.push(socket);
  socket.on('error', () => undefined);
  const response = new Promise<Buffer>((resolve) => {
    let all = Buffer.alloc(0);
    socket.on('data', (chunk: Buffer) => {
      all = Buffer.concat([all, chunk]);
      if (all.includes('text 39')) resolve(all);
    });
  });
  for (let at = 0; at < bytes.length; at += 700) {
    await new Promise<void>((sent) => socket.write(bytes.subarray(at, at + 700), () => sent()));
  }
  expect((await response).includes('text 0')).toBe(true);
});

/** Returns valid client byte streams to mutate. */
function conversations(): Buffer[] {
  const entered = Buffer.concat(REQUEST.map(([name, value]) => field(name, value, 0x40)));
  const indexed = Buffer.from([0xc3, 0xc2, 0xc1, 0xc0, 0xbf, 0xbe]);
  const huffman = Buffer.from('838641 8cf1e3c2e5f23a6ba0ab90f4ff'.replace(' ', ''), 'hex');
  return [
    Buffer.concat([HELLO, call(1, 'a'), call(3, 'bb'), frame(6, 0, 0, Buffer.alloc(8))]),
    Buffer.concat([
      HELLO,
      frame(1, 4, 1, entered),
      data(1, message('x'), 1),
      frame(1, 4, 3, indexed),
    ]),
    Buffer.concat([
      HELLO,
      headers(1, REQUEST, 0),
      frame(9, 4, 1, block([['a-bin', 'AP8']])),
      data(1, message('y'), 1),
    ]),
    Buffer.concat([
      HELLO,
      frame(4, 0, 0, setting(4, 5)),
      call(1, 'long text'),
      frame(8, 0, 1, uint32(9)),
    ]),
    Buffer.concat([
      HELLO,
      headers(1, requestTo('Bidi')),
      data(1, message('1')),
      data(1, message('2')),
      frame(3, 0, 1, uint32(8)),
    ]),
    Buffer.concat([
      HELLO,
      frame(
        1,
        0x2c,
        1,
        Buffer.concat([Buffer.from([2, 0, 0, 0, 0, 1]), block(REQUEST), Buffer.alloc(2)]),
      ),
      data(1, Buffer.concat([Buffer.from([1]), message('p'), Buffer.alloc(1)]), Flag.PADDED | 1),
    ]),
    Buffer.concat([
      HELLO,
      frame(1, 5, 1, huffman),
      frame(2, 0, 3, Buffer.alloc(5)),
      frame(7, 0, 0, Buffer.alloc(8)),
    ]),
    Buffer.concat([
      HELLO,
      call(1, 'a', requestTo('Pour')),
      call(3, '3', requestTo('Pour')),
      call(5, 'm', requestTo('EndEarly')),
    ]),
  ];
}

test('corrupted input never throws or leaks a call', () => {
  const random = seeded();
  const bases = conversations();
  const buffers = createSharedBuffers();
  const inputs = Number(process.env['FUZZ_INPUTS'] ?? 4_000);
  let done = 0;
  let ended = 0;
  for (; done < inputs; done++) {
    const bytes = mutate(random, bases[done % bases.length] as Buffer);
    const wire = new Wire({}, buffers);
    const cut = done % 3 === 0 ? 1 + random.below(bytes.length) : bytes.length;
    for (let at = 0; at < bytes.length; at += cut) wire.feed(bytes.subarray(at, at + cut));
    if (wire.socket.writableEnded) ended++;
    wire.connection.destroy();
    const { callCount, queuedBytes } = wire.connection;
    const isOver = wire.calls.every((seen) => seen.call.send(ONE_BYTE));
    if (callCount !== 0 || queuedBytes !== 0 || !isOver) {
      throw new Error(`input ${done} leaves something: ${bytes.toString('hex')}`);
    }
  }
  console.info(`${done} inputs, ${ended} of them ended their connection`);
  expect(ended).toBeGreaterThan(done / 20);
  expect(ended).toBeLessThan(done);
}, 1_000_000);

test('corrupted header blocks never throw or exceed the limits', () => {
  const random = seeded();
  const limits = grpcLimits({ headerFieldsMax: 10, headerBytesMax: 500 });
  const scratch = createSharedBuffers().scratch;
  const blocks = [
    block(REQUEST),
    Buffer.concat(REQUEST.map(([name, value]) => field(name, value, 0x40))),
    Buffer.from('3fe12082868441 8cf1e3c2e5f23a6ba0ab90f4ff'.replace(' ', ''), 'hex'),
    Buffer.from('828684be5886a8eb10649cbf', 'hex'),
  ].map((bytes) => Buffer.concat([Buffer.alloc(24), bytes]));
  let decodedCount = 0;
  for (let round = 0; round < 8_000; round++) {
    const decoder = new HpackDecoder(limits, scratch);
    for (let n = 0; n < 3; n++) {
      const base = blocks[random.below(blocks.length)] as Buffer;
      const isRandom = random.below(4) === 0;
      const bad = isRandom ? random.bytes(random.below(60)) : mutate(random, base).subarray(24);
      if (!decoder.decode(bad, 0, bad.length)) break;
      decodedCount++;
      const bytes = decoder.fields.reduce((sum, text) => sum + text.length, 0);
      if (decoder.fields.length > 28 || bytes > 500) throw new Error('over the limits');
    }
  }
  expect(decodedCount).toBeGreaterThan(500);
});
