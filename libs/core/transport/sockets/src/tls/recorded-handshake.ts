/**
 * Reads the certificates that a TLS peer presented from a copy of its handshake records.
 *
 * To expose the records, the connection must pass through JavaScript for its whole life, which about
 * doubles the CPU time of each read and write. The copy is parsed only after OpenSSL has completed the
 * handshake, and has therefore validated the same bytes.
 */
import { createDecipheriv, createHmac } from 'node:crypto';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import * as zlib from 'node:zlib';

/** OpenSSL accepts at most 100 KiB of certificates. */
const RECORDED_BYTES_MAX = 128 * 1024;
const RECORDS_MAX = 256;
const TAG_BYTES = 16;
const RecordType = { HANDSHAKE: 22, ENCRYPTED: 23 } as const;
const MessageType = { CERTIFICATE: 11, COMPRESSED_CERTIFICATE: 25 } as const;
/** RFC 8879, section 7.3. */
const DECOMPRESS = [
  undefined,
  'inflateSync',
  'brotliDecompressSync',
  'zstdDecompressSync',
] as const;
const SUITES: Record<string, readonly [cipher: string, hash: string, keyBytes: number]> = {
  TLS_AES_128_GCM_SHA256: ['aes-128-gcm', 'sha256', 16],
  TLS_AES_256_GCM_SHA384: ['aes-256-gcm', 'sha384', 32],
  TLS_CHACHA20_POLY1305_SHA256: ['chacha20-poly1305', 'sha256', 32],
};

export interface RecordedHandshake {
  readonly socket: TLSSocket;
  /** Returns the certificates in DER, leaf first. Valid only in the handshake's 'secure' event. */
  certificates(): Buffer[];
}

/** `secure` starts TLS on a stream. `peer` is the role of the other side. */
export function recordHandshake(
  plain: Socket,
  peer: 'client' | 'server',
  secure: (stream: Duplex) => TLSSocket,
): RecordedHandshake {
  const chunks: Buffer[] = [];
  let bytes = 0;
  let secret: Buffer = Buffer.alloc(0);
  const socket = secureThroughStream(plain, secure);
  const record = (chunk: Buffer): void => {
    if (bytes < RECORDED_BYTES_MAX) chunks.push(chunk);
    // Each chunk also costs an object.
    bytes += Math.max(chunk.length, 64);
  };
  plain.prependListener('data', record);
  socket.on('keylog', (line) => {
    const [label, , hex = ''] = line.toString().trim().split(' ');
    if (label === `${peer.toUpperCase()}_HANDSHAKE_TRAFFIC_SECRET`)
      secret = Buffer.from(hex, 'hex');
  });
  socket.once('secure', () => {
    plain.off('data', record);
    process.nextTick(() => (chunks.length = 0));
  });
  const certificates = (): Buffer[] => {
    const isTls13 = socket.getProtocol() === 'TLSv1.3';
    const records = splitRecords(Buffer.concat(chunks));
    const fragments = isTls13
      ? decrypt(records, socket.getCipher().standardName, secret)
      : records.filter(([type]) => type === RecordType.HANDSHAKE).map((each) => each.subarray(5));
    return certificatesIn(Buffer.concat(fragments), isTls13);
  };
  return { socket, certificates };
}

/** Node bypasses the events of a `net.Socket`, but not those of any other stream. */
function secureThroughStream(plain: Socket, secure: (stream: Duplex) => TLSSocket): TLSSocket {
  // A client writes its first record before `secure` returns.
  let started: TLSSocket | null = null;
  const stream = new Duplex({
    read: () => void plain.resume(),
    // OpenSSL still flushes pending writes after a dialer has rejected the server.
    write: (chunk, _encoding, done) =>
      void (started?.destroyed ? done() : plain.write(chunk, done)),
    final: (done) => void plain.end(done),
    destroy(error, done) {
      plain.destroy();
      done(error);
    },
  });
  const socket = secure(stream);
  started = socket;
  // After a failed handshake, Node keeps reading until the next microtask, but a stream's chunk can
  // take several reads with none in between. Data for the destroyed socket would crash the process.
  Object.defineProperty(socket, '_closeAfterHandlingError', { get: () => false, set() {} });
  // The TLS socket ends the connection, once it has written everything.
  socket.allowHalfOpen = plain.allowHalfOpen;
  plain.allowHalfOpen = true;
  plain.on('data', (chunk) => stream.push(chunk) || plain.pause());
  plain.on('end', () => stream.push(null));
  for (const event of ['connect', 'connectionAttempt', 'timeout'])
    plain.on(event, (...args) => socket.emit(event, ...args));
  plain.on('error', (error) => socket.destroy(error));
  plain.on('close', () => plain.readableEnded || socket.destroy());
  socket.once('close', () => plain.destroy());
  for (const name of ['remoteAddress', 'remotePort', 'localAddress', 'localPort'] as const)
    Object.defineProperty(socket, name, { get: () => plain[name] });
  for (const name of ['setNoDelay', 'setKeepAlive', 'ref', 'unref'] as const) {
    socket[name] = (...args: unknown[]): TLSSocket => {
      Reflect.apply(plain[name], plain, args);
      return socket;
    };
  }
  return socket;
}

/** Returns the complete records, with their 5-byte headers. */
function splitRecords(bytes: Buffer): Buffer[] {
  const records: Buffer[] = [];
  for (let at = 0; at + 5 <= bytes.length && records.length < RECORDS_MAX;) {
    const end = at + 5 + bytes.readUInt16BE(at + 3);
    if (end <= bytes.length) records.push(bytes.subarray(at, end));
    at = end;
  }
  return records;
}

/** RFC 8446, sections 5.2 and 7.3. Skips records under other keys: early and application data. */
function decrypt(records: readonly Buffer[], suite: string, secret: Buffer): Buffer[] {
  const [cipher, hash, keyBytes] = SUITES[suite] ?? [];
  if (!cipher || !hash || !keyBytes) throw new Error(`tls: unsupported cipher suite ${suite}`);
  const expand = (label: string, length: number): Buffer => {
    const info = [0, length, label.length, ...Buffer.from(label), 0, 1];
    return createHmac(hash, secret).update(Buffer.from(info)).digest().subarray(0, length);
  };
  const [key, iv] = [expand('tls13 key', keyBytes), expand('tls13 iv', 12)];
  const fragments: Buffer[] = [];
  for (const record of records.filter(([type]) => type === RecordType.ENCRYPTED)) {
    const nonce = Buffer.from(iv);
    nonce.writeUInt16BE(iv.readUInt16BE(10) ^ fragments.length, 10);
    try {
      const decipher = createDecipheriv(cipher as 'aes-128-gcm', key, nonce, {
        authTagLength: TAG_BYTES,
      });
      decipher.setAAD(record.subarray(0, 5)).setAuthTag(record.subarray(-TAG_BYTES));
      const padded = decipher.update(record.subarray(5, -TAG_BYTES));
      decipher.final();
      // The content is followed by its type, then by zeros.
      fragments.push(padded.subarray(0, padded.lastIndexOf(RecordType.HANDSHAKE)));
    } catch {
      continue;
    }
  }
  return fragments;
}

/** Parses the Certificate message (RFC 8446, section 4.4.2; RFC 5246, section 7.4.2). */
export function certificatesIn(messages: Buffer, isTls13: boolean): Buffer[] {
  let rest = messages;
  const vector = (lengthBytes: number): Buffer => {
    const end =
      rest.length < lengthBytes ? Infinity : lengthBytes + rest.readUIntBE(0, lengthBytes);
    if (end > rest.length) throw new Error('tls: the handshake is too long or too fragmented');
    const content = rest.subarray(lengthBytes, end);
    rest = rest.subarray(end);
    return content;
  };
  let type: number | undefined;
  let body: Buffer;
  do {
    [type, rest] = [rest[0], rest.subarray(1)];
    body = vector(3);
  } while (type !== MessageType.CERTIFICATE && type !== MessageType.COMPRESSED_CERTIFICATE);
  rest = type === MessageType.CERTIFICATE ? body : decompress(body);
  // TLS 1.3 adds a request context, and extensions after each certificate.
  if (isTls13) vector(1);
  rest = vector(3);
  const certificates: Buffer[] = [];
  while (rest.length > 0) {
    certificates.push(vector(3));
    if (isTls13) vector(2);
  }
  return certificates;
}

function decompress(body: Buffer): Buffer {
  const algorithm = body.readUInt16BE(0);
  const run = (zlib as unknown as Record<string, typeof zlib.inflateSync>)[
    DECOMPRESS[algorithm] ?? ''
  ];
  if (!run) throw new Error(`tls: unsupported certificate compression algorithm ${algorithm}`);
  return run(body.subarray(8), { maxOutputLength: RECORDED_BYTES_MAX });
}
