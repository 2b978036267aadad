'use strict';
// A minimal gRPC client connection. It batches the writes of an event-loop iteration, parses input
// in place and allocates nothing per call.
//
// The caller owns each call object (`newCall`) and reuses it. A call completes with a code: a gRPC
// status from '0' to '16', or a description of a transport failure. A call that holds its stream
// open completes once per response and sends its next message on the same stream.
//
// Flow control applies in both directions. A body that exceeds the windows is queued.

const net = require('node:net');
const tls = require('node:tls');
const {
  CANCEL,
  FRAME_SIZE_DEFAULT,
  Flag,
  Frame,
  FRAME_HEADER_BYTES,
  PREFACE,
  Setting,
  WINDOW_DEFAULT,
  WINDOW_MAX,
  pingAck,
  resetStream,
  settings,
  settingsAck,
  windowUpdate,
  writeFrameHeader,
} = require('./frames.cjs');
const { FrameReader } = require('./frame-reader.cjs');
const { HpackDecoder, RequestEncoder } = require('./hpack.cjs');

const READ_BYTES = 64 * 1024;
const WRITE_BYTES = 32 * 1024;
const GRPC_PREFIX_BYTES = 5;
/** The windows of the connection and of a stream are replenished after this many bytes. */
const TOP_UP_BYTES = 2 ** 26;
const STREAM_ID_MAX = 2 ** 30;
const HEADER_BLOCK_MAX = 256 * 1024;

/**
 * Creates a reusable call.
 * - `bytes`: size of the response messages, including gRPC prefixes.
 * - `capture`: if set, an array that receives a copy of each chunk.
 * - `sink`: if set, consumes the chunks as they arrive.
 * - `holder`: the connection on which the call's stream stays open, if any.
 */
function newCall() {
  const times = { start: 0, sent: 0 };
  const request = { kind: 0, key: 0 };
  const stream = { holder: null, wanted: 0, consumed: 0 };
  return {
    id: 0,
    bytes: 0,
    code: null,
    text: '',
    capture: null,
    sink: null,
    settle: null,
    ...times,
    ...request,
    ...stream,
  };
}

class Connection {
  /** In-flight calls by stream ID. */
  calls = new Map();
  /** True after the server's SETTINGS, until the connection starts to drain or close. */
  ready = false;
  maxStreams = Infinity;
  #events;
  #socket;
  #isTls;
  #reader = new FrameReader((...frame) => this.#frame(...frame));
  #decoder = new HpackDecoder();
  #encoder;
  #out = Buffer.allocUnsafeSlow(WRITE_BYTES);
  #at = 0;
  #nextId = 1;
  #window = WINDOW_DEFAULT;
  #streamWindow = WINDOW_DEFAULT;
  #frameSize = FRAME_SIZE_DEFAULT;
  #read = 0;
  /** Bodies blocked by flow control: {bytes, at, window, flags} by stream ID. */
  #bodies = new Map();
  /** An incomplete header block that expects a CONTINUATION frame. */
  #block = null;
  #reading = false;
  /** If set, the reason for draining. The connection closes after the last response. */
  #draining = null;
  #closed = false;

  /**
   * `events` has the callbacks ready(), done(call, code, text), endBatch() and closed(why). `endBatch` runs
   * before each batch is written, and `done` may send the next call synchronously.
   * `security` holds options for `tls.connect`, or is null for plaintext. `token` and `deadlineMs`
   * are sent with every call.
   */
  constructor(host, port, events, security = null, token = '', deadlineMs = 0) {
    this.#events = events;
    this.#encoder = new RequestEncoder(`${host}:${port}`, token, deadlineMs);
    const onread = {
      buffer: Buffer.allocUnsafeSlow(READ_BYTES),
      callback: (length, bytes) => {
        this.#receive(length, bytes);
        return true;
      },
    };
    this.#isTls = security !== null;
    this.#socket = this.#isTls
      ? tls.connect({ ...security, host, port, ALPNProtocols: ['h2'], onread })
      : net.connect({ host, port, noDelay: true, onread });
    this.#socket.setNoDelay(true);
    this.#socket.on(this.#isTls ? 'secureConnect' : 'connect', () => {
      const ours = [
        [Setting.ENABLE_PUSH, 0],
        [Setting.INITIAL_WINDOW_SIZE, WINDOW_MAX],
      ];
      this.#append(PREFACE);
      this.#append(settings(ours));
      this.#append(windowUpdate(0, WINDOW_MAX - WINDOW_DEFAULT));
      this.flush();
    });
    this.#socket.on('error', (error) => this.#close(error.code ?? error.message));
    this.#socket.on('close', () => this.#close('connection lost'));
  }

  get hasCapacity() {
    return this.ready && this.calls.size < this.maxStreams;
  }

  /**
   * Queues a copy of `message` for the next `flush`, which is automatic after a `done` callback.
   * Requires `hasCapacity`. If `isHeld` is true, the stream stays open for the call's next message.
   */
  send(call, path, message, isHeld = false) {
    if (isHeld && call.holder === this) {
      call.bytes = 0;
      this.calls.set(call.id, call);
    } else {
      this.#begin(call, path);
      if (isHeld) call.holder = this;
    }
    this.#message(call.id, message, isHeld ? 0 : Flag.END_STREAM);
  }

  /** Assumes a full stream window, because the server has consumed the previous message. */
  #message(id, message, flags) {
    const body = GRPC_PREFIX_BYTES + message.length;
    if (
      body > Math.min(this.#window, this.#streamWindow, this.#frameSize) ||
      this.#bodies.size > 0
    ) {
      const bytes = Buffer.allocUnsafe(body);
      writeGrpc(bytes, 0, message);
      this.#sendBody(id, bytes, flags);
    } else {
      this.#reserve(FRAME_HEADER_BYTES + body);
      this.#head(body, Frame.DATA, flags, id);
      this.#at = writeGrpc(this.#out, this.#at, message);
      this.#window -= body;
    }
  }

  /** Sends any number of messages that already have gRPC prefixes. Takes ownership of `bytes`. */
  sendFramed(call, path, bytes) {
    this.#begin(call, path);
    this.#sendBody(call.id, bytes, Flag.END_STREAM);
  }

  #begin(call, path) {
    const id = this.#nextId;
    this.#nextId += 2;
    call.id = id;
    call.bytes = 0;
    call.consumed = 0;
    call.code = null;
    call.text = '';
    this.calls.set(id, call);
    const block = this.#encoder.block(path);
    this.#reserve(FRAME_HEADER_BYTES + block.length);
    this.#head(block.length, Frame.HEADERS, Flag.END_HEADERS, id);
    this.#at += block.copy(this.#out, this.#at);
    if (id >= STREAM_ID_MAX) this.#drain('stream ids used up');
  }

  #sendBody(id, bytes, flags) {
    this.#bodies.set(id, { bytes, at: 0, window: this.#streamWindow, flags });
    this.#sendBodies();
  }

  /** Cancels a call and completes it with the code `why`. */
  cancel(call, why) {
    if (!this.calls.has(call.id)) return;
    this.#append(resetStream(call.id, CANCEL));
    this.#finish(call, why, '');
  }

  /**
   * Writes the queued frames. Inside a `done` callback, the write is deferred until all input is
   * parsed.
   */
  flush() {
    if (this.#reading || this.#at === 0 || this.#closed) return;
    const bytes = this.#out.subarray(0, this.#at);
    this.#at = 0;
    const wasIdle = this.#socket.writableLength === 0;
    this.#socket.write(bytes);
    // The buffer can be reused only if it was written or encrypted synchronously, as is usual.
    if (this.#socket.writableLength > 0 && !(this.#isTls && wasIdle))
      this.#out = Buffer.allocUnsafeSlow(WRITE_BYTES);
  }

  close() {
    this.#close('closed');
  }

  #receive(length, bytes) {
    if (this.#closed) return;
    this.#reading = true;
    try {
      this.#reader.read(bytes, length);
    } catch (error) {
      this.#reading = false;
      this.#close(`protocol error: ${error.message}`);
      return;
    }
    this.#reading = false;
    if (this.#closed) return;
    if (this.#read >= TOP_UP_BYTES) {
      this.#append(windowUpdate(0, this.#read));
      this.#read = 0;
    }
    this.#events.endBatch();
    this.flush();
    if (this.#draining !== null && this.calls.size === 0) this.#close(this.#draining);
  }

  #drain(why) {
    this.ready = false;
    this.#draining ??= why;
  }

  #frame(type, flags, id, bytes, lo, hi) {
    if (this.#closed) return;
    if (this.#block !== null && type !== Frame.CONTINUATION) {
      throw new Error('a header block was interrupted');
    }
    switch (type) {
      case Frame.DATA:
        this.#data(flags, id, bytes, lo, hi);
        return;
      case Frame.HEADERS:
        this.#headers(flags, id, bytes, lo, hi);
        return;
      case Frame.CONTINUATION:
        this.#continuation(flags, id, bytes, lo, hi);
        return;
      case Frame.SETTINGS:
        if ((flags & Flag.ACK) === 0) this.#settings(bytes, lo, hi);
        return;
      case Frame.PING:
        if ((flags & Flag.ACK) === 0) this.#append(pingAck(bytes.subarray(lo, hi)));
        return;
      case Frame.WINDOW_UPDATE:
        this.#windowUpdate(id, bytes.readUInt32BE(lo) & WINDOW_MAX);
        return;
      case Frame.RST_STREAM: {
        const call = this.calls.get(id);
        if (call !== undefined) this.#finish(call, `reset ${bytes.readUInt32BE(lo)}`, '');
        return;
      }
      case Frame.GOAWAY:
        this.#goAway(bytes, lo, hi);
        return;
      case Frame.PUSH_PROMISE:
        throw new Error('unexpected PUSH_PROMISE frame');
      default:
    }
  }

  #data(flags, id, bytes, lo, hi) {
    this.#read += hi - lo;
    const call = this.calls.get(id);
    if (call === undefined) return;
    const padded = (flags & Flag.PADDED) !== 0;
    const from = padded ? lo + 1 : lo;
    const to = padded ? hi - bytes[lo] : hi;
    if (to < from) throw new Error('padding larger than its frame');
    call.bytes += to - from;
    call.consumed += hi - lo;
    if (call.consumed >= TOP_UP_BYTES) {
      this.#append(windowUpdate(id, call.consumed));
      call.consumed = 0;
    }
    if (call.sink !== null) call.sink.take(bytes, from, to);
    if (call.capture !== null) call.capture.push(Buffer.from(bytes.subarray(from, to)));
    if ((flags & Flag.END_STREAM) !== 0) this.#finish(call, 'no trailers', '');
    else if (call.holder !== null && this.#isComplete(call, bytes, from, to)) {
      this.calls.delete(id);
      this.#events.done(call, '0', '');
    }
  }

  /** Reports whether `bytes[from, to)` completes the response of a held call. */
  #isComplete(call, bytes, from, to) {
    if (call.bytes === to - from) {
      if (call.bytes < GRPC_PREFIX_BYTES) throw new Error('gRPC prefix split across frames');
      call.wanted = GRPC_PREFIX_BYTES + bytes.readUInt32BE(from + 1);
    }
    return call.bytes >= call.wanted;
  }

  #headers(flags, id, bytes, lo, hi) {
    const padding = (flags & Flag.PADDED) === 0 ? 0 : bytes[lo];
    let from = (flags & Flag.PADDED) === 0 ? lo : lo + 1;
    if ((flags & Flag.PRIORITY) !== 0) from += 5;
    const to = hi - padding;
    if (to < from) throw new Error('padding larger than its frame');
    if ((flags & Flag.END_HEADERS) !== 0) {
      this.#fields(flags, id, bytes, from, to);
      return;
    }
    this.#block = { id, flags, bytes: Buffer.from(bytes.subarray(from, to)) };
  }

  #continuation(flags, id, bytes, lo, hi) {
    const block = this.#block;
    if (block === null || block.id !== id) throw new Error('unexpected CONTINUATION frame');
    block.bytes = Buffer.concat([block.bytes, bytes.subarray(lo, hi)]);
    if (block.bytes.length > HEADER_BLOCK_MAX) throw new Error('header block too large');
    if ((flags & Flag.END_HEADERS) === 0) return;
    this.#block = null;
    this.#fields(block.flags, id, block.bytes, 0, block.bytes.length);
  }

  /** Decodes the blocks of cancelled calls too, to keep the HPACK table in sync. */
  #fields(flags, id, bytes, lo, hi) {
    const fields = this.#decoder.decode(bytes, lo, hi);
    const call = this.calls.get(id);
    if (call === undefined) return;
    for (let i = 0; i < fields.length; i++) {
      const { name, value } = fields[i];
      if (name === 'grpc-status') call.code = value;
      else if (name === 'grpc-message' && value !== '') call.text = value;
      else if (name === ':status' && value !== '200') call.text = `HTTP ${value}`;
    }
    if ((flags & Flag.END_STREAM) !== 0) this.#finish(call, call.code ?? 'no status', call.text);
  }

  #settings(bytes, lo, hi) {
    for (let at = lo; at + 6 <= hi; at += 6) {
      const value = bytes.readUInt32BE(at + 2);
      switch (bytes.readUInt16BE(at)) {
        case Setting.HEADER_TABLE_SIZE:
          this.#encoder.setTableSize(value);
          break;
        case Setting.MAX_CONCURRENT_STREAMS:
          this.maxStreams = value;
          break;
        case Setting.INITIAL_WINDOW_SIZE:
          for (const body of this.#bodies.values()) body.window += value - this.#streamWindow;
          this.#streamWindow = value;
          break;
        case Setting.MAX_FRAME_SIZE:
          this.#frameSize = value;
          break;
        default:
      }
    }
    this.#append(settingsAck());
    this.#sendBodies();
    if (this.ready || this.#draining !== null) return;
    this.ready = true;
    this.#events.ready();
  }

  #windowUpdate(id, bytes) {
    if (id === 0) this.#window += bytes;
    else {
      const body = this.#bodies.get(id);
      if (body !== undefined) body.window += bytes;
    }
    if (this.#bodies.size > 0) this.#sendBodies();
  }

  #sendBodies() {
    for (const [id, body] of this.#bodies) {
      while (body.at < body.bytes.length) {
        const left = body.bytes.length - body.at;
        const n = Math.min(left, this.#frameSize, body.window, this.#window);
        if (n <= 0) break;
        this.#reserve(FRAME_HEADER_BYTES + n);
        this.#head(n, Frame.DATA, n === left ? body.flags : 0, id);
        this.#at += body.bytes.copy(this.#out, this.#at, body.at, body.at + n);
        body.at += n;
        body.window -= n;
        this.#window -= n;
      }
      if (body.at === body.bytes.length) this.#bodies.delete(id);
      if (this.#window <= 0) return;
    }
  }

  /** Fails the calls that the server did not process. The others still receive their responses. */
  #goAway(bytes, lo, hi) {
    const last = bytes.readUInt32BE(lo) & WINDOW_MAX;
    const code = bytes.readUInt32BE(lo + 4);
    const text = bytes.latin1Slice(lo + 8, hi);
    this.#drain(`goaway ${code} ${text}`);
    for (const call of [...this.calls.values()]) {
      if (call.id > last) this.#finish(call, `goaway ${code}`, text);
    }
  }

  #finish(call, code, text) {
    this.calls.delete(call.id);
    call.holder = null;
    if (this.#bodies.size > 0) this.#bodies.delete(call.id);
    this.#events.done(call, code, text);
  }

  #close(why) {
    if (this.#closed) return;
    this.#closed = true;
    this.ready = false;
    this.#socket.destroy();
    for (const call of [...this.calls.values()]) this.#finish(call, 'connection lost', why);
    this.#events.endBatch();
    this.#events.closed(why);
  }

  #append(bytes) {
    this.#reserve(bytes.length);
    this.#at += bytes.copy(this.#out, this.#at);
  }

  #reserve(bytes) {
    if (this.#at + bytes <= this.#out.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(2 * this.#out.length, this.#at + bytes));
    this.#out.copy(larger, 0, 0, this.#at);
    this.#out = larger;
  }

  #head(length, type, flags, id) {
    this.#at = writeFrameHeader(this.#out, this.#at, length, type, flags, id);
  }
}

function writeGrpc(out, at, message) {
  const n = message.length;
  out[at] = 0;
  out[at + 1] = n >>> 24;
  out[at + 2] = n >>> 16;
  out[at + 3] = n >>> 8;
  out[at + 4] = n;
  return at + GRPC_PREFIX_BYTES + message.copy(out, at + GRPC_PREFIX_BYTES);
}

module.exports = { Connection, newCall };
