/**
 * Sends small unary requests at about half the CPU cost of `GrpcChannel`. The load generator shares its
 * cores with the servers, and with a complete gRPC client it would limit the throughput of gets.
 *
 * Response headers are never decoded. A call succeeds if its response contains a message, because a
 * server reports an error in trailers alone.
 */
import type { Duplex } from 'node:stream';

/** A request must fit into one frame. */
export const PIPE_MESSAGE_BYTES_MAX = 16_000;

const Frame = { DATA: 0, HEADERS: 1, RST_STREAM: 3, SETTINGS: 4, PING: 6, WINDOW_UPDATE: 8 };
const [END_STREAM, ACK, END_HEADERS] = [1, 1, 4];
const HEADER_BYTES = 9;
const GRPC_PREFIX_BYTES = 5;
const WINDOW_BYTES = 2 ** 30;
/** The preface, SETTINGS with a stream window of `WINDOW_BYTES`, and a WINDOW_UPDATE of the same size. */
const GREETING = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  Buffer.from('000006040000000000000440000000' + '00000408000000000040000000', 'hex'),
]);
/** HPACK (RFC 7541): an indexed field, a literal that is added to the table, and the newest index. */
const [INDEXED, ADDED, NEWEST] = [0x80, 0x40, 62];
const REJECTED = new Error('the server returned an error status');

interface Call {
  readonly id: number;
  readonly path: string;
  readonly message: Uint8Array;
  responseBytes: number;
  resolve(responseBytes: number): void;
  reject(error: Error): void;
}

/** All pipes encode their frames here. */
const out = Buffer.alloc(2 ** 20);

function writeHeader(at: number, length: number, type: number, flags: number, id: number): number {
  out.writeUInt32BE(length * 256 + type, at);
  out[at + 4] = flags;
  return out.writeUInt32BE(id, at + 5);
}

/** Encodes an HPACK string of less than 16 KiB. */
function literal(text: string): number[] {
  const rest = text.length - 0x7f;
  return [rest < 0 ? text.length : [0x7f, rest | 0x80, rest >> 7], [...Buffer.from(text)]].flat();
}

export class UnaryPipe {
  isClosed = false;
  /** The calls in flight, oldest first. The last `#unsent` of them have not been written. */
  readonly #calls: Call[] = [];
  #unsent = 0;
  #nextId = 1;
  #sendWindow = 65_535;
  #received = 0;
  #input: Buffer = Buffer.alloc(0);
  /** The server's dynamic header table, newest first, and the blocks that consist of its indexes. */
  readonly #table: string[] = [];
  readonly #blocks = new Map<string, Uint8Array>();

  /** `headers` are those of every request, except for the path. */
  constructor(
    readonly socket: Duplex,
    readonly headers: Readonly<Record<string, string>>,
  ) {
    let failure = new Error('the connection was closed');
    socket.write(GREETING);
    socket
      .on('data', (chunk: Buffer) => this.#read(chunk))
      .on('error', (error) => (failure = error));
    socket.on('close', () => {
      this.isClosed = true;
      this.#unsent = 0;
      for (const call of this.#calls.splice(0)) call.reject(failure);
    });
  }

  /** Resolves with the size of the response. */
  send(path: string, message: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#calls.push({
        id: (this.#nextId += 2),
        path,
        message,
        responseBytes: 0,
        resolve,
        reject,
      });
      if (this.#unsent++ === 0) process.nextTick(this.#flush);
    });
  }

  readonly #flush = (): void => {
    let at = 0;
    for (; this.#unsent > 0 && at < out.length / 2; this.#unsent--) {
      const { id, path, message } = this.#calls.at(-this.#unsent)!;
      const length = GRPC_PREFIX_BYTES + message.length;
      if (length > this.#sendWindow) break;
      this.#sendWindow -= length;
      const block = this.#blocks.get(path) ?? this.#encodeHeaders(path);
      out.set(block, (at = writeHeader(at, block.length, Frame.HEADERS, END_HEADERS, id)));
      at = writeHeader(at + block.length, length, Frame.DATA, END_STREAM, id);
      out.set(message, (at = out.writeUIntBE(message.length, at, GRPC_PREFIX_BYTES)));
      at += message.length;
    }
    if (at > 0) this.socket.write(Buffer.from(out.subarray(0, at)));
    if (at >= out.length / 2) this.#flush();
  };

  #encodeHeaders(path: string): Uint8Array {
    const tableSize = this.#table.length;
    const fields = Object.entries({ ':path': path, ...this.headers }).map(([name, value]) => {
      const index = this.#table.indexOf(name + value);
      if (index >= 0) return INDEXED | (NEWEST + index);
      this.#table.unshift(name + value);
      return [ADDED, ...literal(name), ...literal(value)];
    });
    const block = Uint8Array.from(fields.flat());
    if (this.#table.length > tableSize) this.#blocks.clear();
    else this.#blocks.set(path, block);
    return block;
  }

  #read(chunk: Buffer): void {
    const input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
    let at = 0;
    while (at + HEADER_BYTES <= input.length) {
      const end = at + HEADER_BYTES + input.readUIntBE(at, 3);
      if (end > input.length) break;
      const [type, flags, id] = [input[at + 3]!, input[at + 4]!, input.readUInt32BE(at + 5)];
      if (id === 0) this.#onConnectionFrame(type, flags, input.subarray(at + HEADER_BYTES, end));
      else this.#onStreamFrame(type, flags, id, end - at - HEADER_BYTES);
      at = end;
    }
    this.#input = input.subarray(at);
  }

  #onStreamFrame(type: number, flags: number, id: number, length: number): void {
    const isEnd =
      type === Frame.RST_STREAM || (type === Frame.HEADERS && (flags & END_STREAM) !== 0);
    if (type === Frame.DATA && (this.#received += length) >= WINDOW_BYTES / 2) {
      const credit = Buffer.alloc(4);
      credit.writeUInt32BE(this.#received);
      this.#sendControl(Frame.WINDOW_UPDATE, 0, credit);
      this.#received = 0;
    }
    const index =
      isEnd || type === Frame.DATA ? this.#calls.findIndex((call) => call.id === id) : -1;
    if (index < 0) return;
    const call = this.#calls[index]!;
    if (!isEnd) return void (call.responseBytes += length);
    if (index === 0) this.#calls.shift();
    else this.#calls.splice(index, 1);
    if (call.responseBytes > 0) call.resolve(call.responseBytes);
    else call.reject(REJECTED);
  }

  #onConnectionFrame(type: number, flags: number, payload: Buffer): void {
    if (type === Frame.WINDOW_UPDATE) {
      this.#sendWindow += payload.readUInt32BE();
      this.#flush();
    } else if (type === Frame.PING) this.#sendControl(type, ACK, payload);
    else if (type === Frame.SETTINGS && flags !== ACK)
      this.#sendControl(type, ACK, Buffer.alloc(0));
  }

  #sendControl(type: number, flags: number, payload: Buffer): void {
    const header = out.subarray(0, writeHeader(0, payload.length, type, flags, 0));
    this.socket.write(Buffer.concat([header, payload]));
  }
}
