'use strict';
// Tests the client against node:http2, an independent implementation (nghttp2).
const http2 = require('node:http2');
const { Connection, newCall } = require('./connection.cjs');
const { FrameReader } = require('./frame-reader.cjs');
const { frame } = require('./frames.cjs');

/** A gRPC server that passes each request to a callback. */
class Server {
  sessions = [];
  sockets = [];

  static async start(response, settings = {}) {
    const server = new Server();
    server.http = http2.createServer({ settings });
    server.http.on('connection', (socket) => server.sockets.push(socket));
    server.http.on('session', (session) => {
      server.sessions.push(session);
      session.on('error', () => undefined);
    });
    server.http.on('stream', (stream, headers) => {
      const chunks = [];
      stream.on('error', () => undefined);
      stream.on('data', (chunk) => chunks.push(chunk));
      stream.on('end', () => response(headers, Buffer.concat(chunks), stream, server));
    });
    await new Promise((resolve) => server.http.listen(0, '127.0.0.1', resolve));
    server.port = server.http.address().port;
    return server;
  }

  async stop() {
    for (const session of this.sessions) session.destroy();
    await new Promise((resolve) => this.http.close(resolve));
  }
}

function reply(stream, trailers, body = Buffer.alloc(5), headers = {}) {
  stream.respond({ 'content-type': 'application/grpc', ...headers }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers(trailers));
  stream.end(body);
}

class Client {
  #waiting = new Map();
  closed = new Promise((resolve) => (this.onClosed = resolve));

  static async open(port) {
    const client = new Client();
    await new Promise((resolve) => {
      client.connection = new Connection('127.0.0.1', port, {
        ready: resolve,
        done: (call, code, text) => client.#waiting.get(call)?.({ call, code, text }),
        endBatch: () => undefined,
        closed: (why) => client.onClosed(why),
      });
    });
    return client;
  }

  start(path, message = Buffer.alloc(0), isHeld = false) {
    const call = newCall();
    call.capture = [];
    const ended = new Promise((resolve) => this.#waiting.set(call, resolve));
    this.connection.send(call, path, message, isHeld);
    return { call, ended };
  }

  again(call, path, message) {
    const ended = new Promise((resolve) => this.#waiting.set(call, resolve));
    this.connection.send(call, path, message, true);
    this.connection.flush();
    return ended;
  }

  request(path, message) {
    const { ended } = this.start(path, message);
    this.connection.flush();
    return ended;
  }
}

let server = null;
let client = null;
const open = async (response, settings) => {
  server = await Server.start(response, settings);
  client = await Client.open(server.port);
};
afterEach(async () => {
  client?.connection.close();
  await server?.stop();
  server = client = null;
});

const ok = (stream, body) => reply(stream, { 'grpc-status': '0', 'grpc-message': '' }, body);

describe('connection', () => {
  it('sends the required gRPC headers and the unmodified message', async () => {
    let seen;
    await open((headers, body, stream) => {
      seen = { headers: { ...headers }, body };
      ok(stream);
    });
    const message = Buffer.from('hello');
    const { code } = await client.request('/a.B/C', message);
    expect(code).toBe('0');
    expect(seen.headers).toMatchObject({
      ':method': 'POST',
      ':path': '/a.B/C',
      ':authority': `127.0.0.1:${server.port}`,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    expect(seen.body).toEqual(Buffer.concat([Buffer.from([0, 0, 0, 0, 5]), message]));
  });

  it('reads the status and message of an error, including a trailers-only response', async () => {
    const failure = { 'grpc-status': '11', 'grpc-message': 'etcdserver: too far' };
    await open((headers, _, stream) => {
      if (headers[':path'] === '/trailers') reply(stream, failure);
      else stream.respond({ ':status': 200, ...failure }, { endStream: true });
    });
    const wanted = { code: '11', text: 'etcdserver: too far' };
    expect(await client.request('/trailers')).toMatchObject(wanted);
    expect(await client.request('/only')).toMatchObject(wanted);
  });

  it('decodes every byte that nghttp2 can compress', async () => {
    const texts = [];
    for (let byte = 0x20; byte < 0x100; byte++) {
      if (byte !== 0x7f) texts.push(`${'a'.repeat(60)}${String.fromCharCode(byte)}b`);
    }
    await open((_, body, stream) => {
      const text = texts[body.readUInt8(5)];
      reply(stream, { 'grpc-status': '2', 'grpc-message': text });
    });
    for (let i = 0; i < texts.length; i++) {
      const { text } = await client.request('/x', Buffer.from([i]));
      expect(text).toBe(texts[i]);
    }
  });

  it('queues bodies until the stream and connection windows allow them', async () => {
    const settings = { initialWindowSize: 1_000, maxFrameSize: 16_384 };
    await open((_, body, stream) => ok(stream, body), settings);
    const messages = [300_000, 10, 40_000, 999, 5].map((n, i) => Buffer.alloc(n, i));
    const started = messages.map((message) => client.start('/echo', message));
    client.connection.flush();
    for (let i = 0; i < messages.length; i++) {
      const { call, code } = await started[i].ended;
      expect(code).toBe('0');
      expect(Buffer.concat(call.capture).subarray(5).equals(messages[i])).toBe(true);
    }
  });

  it('handles thousands of concurrent and sequential calls', async () => {
    await open((_, body, stream) => ok(stream, body));
    const total = 3_000;
    for (let round = 0; round < 3; round++) {
      const started = Array.from({ length: total / 3 }, (_, i) => {
        const message = Buffer.alloc(4);
        message.writeUInt32BE(i);
        return client.start('/echo', message);
      });
      client.connection.flush();
      for (const [i, { ended }] of started.entries()) {
        const { call, code } = await ended;
        expect(code).toBe('0');
        expect(Buffer.concat(call.capture).readUInt32BE(5)).toBe(i);
      }
    }
    expect(client.connection.calls.size).toBe(0);
  });

  it('reports a stream reset and missing trailers', async () => {
    await open((headers, _, stream) => {
      if (headers[':path'] === '/reset') stream.close(http2.constants.NGHTTP2_ENHANCE_YOUR_CALM);
      else {
        stream.respond({ 'content-type': 'application/grpc' });
        stream.end(Buffer.alloc(5));
      }
    });
    expect((await client.request('/reset')).code).toBe('reset 11');
    expect((await client.request('/bare')).code).toBe('no trailers');
  });

  it('completes accepted calls after a GOAWAY and then closes', async () => {
    await open((_, __, stream, { sessions }) => {
      sessions[0].goaway(0, stream.id);
      setImmediate(() => ok(stream));
    });
    const { ended } = client.start('/slow');
    client.connection.flush();
    expect((await ended).code).toBe('0');
    expect(await client.closed).toMatch(/^goaway 0/);
  });

  it('fails every call when the connection is lost', async () => {
    await open((_, __, ___, { sockets }) => sockets[0].destroy());
    const started = [client.start('/a'), client.start('/b')];
    client.connection.flush();
    for (const { ended } of started) expect((await ended).code).toBe('connection lost');
    expect(client.connection.ready).toBe(false);
  });

  it('responds to pings and reads the stream limit', async () => {
    await open((_, __, stream) => ok(stream), { maxConcurrentStreams: 7 });
    expect(client.connection.maxStreams).toBe(7);
    const payload = Buffer.from('12345678');
    const pong = await new Promise((resolve) =>
      server.sessions[0].ping(payload, (error, _, bytes) => resolve(error ?? bytes)),
    );
    expect(pong).toEqual(payload);
  });

  it('cancels one call without affecting the others', async () => {
    await open((headers, _, stream) => {
      if (headers[':path'] !== '/never') ok(stream);
    });
    const never = client.start('/never');
    const other = client.start('/other');
    client.connection.cancel(never.call, 'timeout');
    client.connection.flush();
    expect((await never.ended).code).toBe('timeout');
    expect((await other.ended).code).toBe('0');
    expect((await client.request('/again')).code).toBe('0');
  });

  it('keeps a held stream open and completes once per response', async () => {
    const streams = new Set();
    await open(() => undefined);
    server.http.on('stream', (stream) => {
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
      stream.on('data', (chunk) => {
        streams.add(stream.id);
        // A server may split a message across frames.
        stream.write(chunk.subarray(0, 6));
        setTimeout(() => stream.write(chunk.subarray(6)), 5);
      });
    });
    const first = client.start('/held', Buffer.from('one'), true);
    client.connection.flush();
    expect(await first.ended).toMatchObject({ code: '0', call: { bytes: 8 } });
    const second = client.again(first.call, '/held', Buffer.from('three'));
    expect(await second).toMatchObject({ code: '0', call: { bytes: 10 } });
    expect(streams.size).toBe(1);
    expect(Buffer.concat(first.call.capture).toString('latin1')).toMatch(/one.*three/s);
  });
});

describe('frame reader', () => {
  const frames = [0, 1, 8, 300, 16_384, 0].map((n, i) => frame(i, i, i, Buffer.alloc(n, i)));
  const stream = Buffer.concat(frames);

  it.each([1, 2, 8, 9, 10, 100, 16_392, 100_000])(
    'parses the same frames from chunks of %d bytes',
    (size) => {
      const seen = [];
      const reader = new FrameReader((type, flags, id, bytes, lo, hi) => {
        seen.push(frame(type, flags, id, Buffer.from(bytes.subarray(lo, hi))));
      });
      for (let at = 0; at < stream.length; at += size) {
        const chunk = stream.subarray(at, at + size);
        reader.read(chunk, chunk.length);
      }
      expect(seen).toEqual(frames);
    },
  );

  it('rejects a frame above the size limit', () => {
    const reader = new FrameReader(() => undefined);
    const head = frame(0, 0, 1, Buffer.alloc(16_385)).subarray(0, 9);
    expect(() => reader.read(head, 9)).toThrow('a frame of 16385 bytes');
  });
});
