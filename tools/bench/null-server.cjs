'use strict';
// Servers that respond to every call with the same empty message. The default server parses frames
// and measures the client's own cost. The `plain` server ignores its input and measures the cost of
// socket I/O in Node.js, a lower bound for any server.

const net = require('node:net');
const {
  Flag,
  Frame,
  FRAME_HEADER_BYTES,
  PREFACE,
  Setting,
  WINDOW_MAX,
  frame,
  pingAck,
  settings,
  settingsAck,
  windowUpdate,
} = require('./client/frames.cjs');
const { FrameReader } = require('./client/frame-reader.cjs');

const EMPTY_MESSAGE = Buffer.alloc(5);
const TOP_UP_BYTES = 2 ** 28;
const STREAM_AT = 5;

/**
 * Returns header blocks as a Go server sends them: the first response adds its fields to the HPACK
 * table, and later responses refer to them by index.
 */
function headerBlocks() {
  const field = (name, value) =>
    Buffer.concat([
      Buffer.from([0x40, name.length]),
      Buffer.from(name),
      Buffer.from([value.length]),
      Buffer.from(value),
    ]);
  return {
    first: [
      Buffer.concat([Buffer.from([0x88]), field('content-type', 'application/grpc')]),
      Buffer.concat([field('grpc-status', '0'), field('grpc-message', '')]),
    ],
    later: [Buffer.from([0x88, 0xc0]), Buffer.from([0xbf, 0xbe])],
  };
}

function response([head, trailers]) {
  return Buffer.concat([
    frame(Frame.HEADERS, Flag.END_HEADERS, 0, head),
    frame(Frame.DATA, 0, 0, EMPTY_MESSAGE),
    frame(Frame.HEADERS, Flag.END_HEADERS | Flag.END_STREAM, 0, trailers),
  ]);
}

/** Returns the offsets of the stream IDs in a response. */
function idsIn(bytes) {
  const offsets = [];
  for (let at = 0; at < bytes.length; at += FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3)) {
    offsets.push(at + STREAM_AT);
  }
  return offsets;
}

function serve(socket) {
  const blocks = headerBlocks();
  const first = response(blocks.first);
  const later = response(blocks.later);
  const laterIds = idsIn(later);
  let out = [];
  let responded = 0;
  let read = 0;
  const reader = new FrameReader((type, flags, id, bytes, lo, hi) => {
    if (type === Frame.DATA) {
      read += hi - lo;
      if ((flags & Flag.END_STREAM) === 0) return;
      const ids = responded === 0 ? idsIn(first) : laterIds;
      const copy = Buffer.from(responded === 0 ? first : later);
      for (const at of ids) copy.writeUInt32BE(id, at);
      out.push(copy);
      responded++;
    } else if (type === Frame.SETTINGS && (flags & Flag.ACK) === 0) out.push(settingsAck());
    else if (type === Frame.PING && (flags & Flag.ACK) === 0) {
      out.push(pingAck(bytes.subarray(lo, hi)));
    }
  });
  socket.write(settings([[Setting.INITIAL_WINDOW_SIZE, 2 ** 20]]));
  socket.write(windowUpdate(0, WINDOW_MAX - 65_535));
  let preface = PREFACE.length;
  socket.on('data', (chunk) => {
    const skipped = Math.min(preface, chunk.length);
    preface -= skipped;
    const rest = chunk.subarray(skipped);
    reader.read(rest, rest.length);
    if (read >= TOP_UP_BYTES) {
      out.push(windowUpdate(0, read));
      read = 0;
    }
    if (out.length > 0) socket.write(Buffer.concat(out));
    out = [];
  });
  socket.on('error', () => socket.destroy());
}

/** Requires one call at a time per connection, so that each chunk is exactly one call. */
function servePlainly(socket) {
  const [first, later] = Object.values(headerBlocks()).map((blocks) => {
    const bytes = response(blocks);
    return { bytes, ids: idsIn(bytes) };
  });
  let id = 1;
  socket.once('data', () => {
    socket.write(Buffer.concat([settings([]), settingsAck()]));
    socket.on('data', (chunk) => {
      if (chunk.length === FRAME_HEADER_BYTES) return; // SETTINGS acknowledgment.
      const { bytes, ids } = id === 1 ? first : later;
      for (const at of ids) bytes.writeUInt32BE(id, at);
      socket.write(bytes);
      id += 2;
    });
  });
  socket.on('error', () => socket.destroy());
}

/** Listens on a free loopback port and calls `listening(port)`. */
function startNullServer(listening, isPlain = false) {
  const server = net.createServer({ noDelay: true }, isPlain ? servePlainly : serve);
  server.listen(0, '127.0.0.1', () => listening(server.address().port));
  return server;
}

if (require.main === module) {
  startNullServer((port) => process.send?.({ port }), process.argv[2] === 'plain');
}

module.exports = { startNullServer };
