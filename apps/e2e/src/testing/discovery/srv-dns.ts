/**
 * A UDP DNS server that serves only SRV records (RFC 1035 section 4, RFC 2782), and a preload
 * script that makes a process use it.
 */
import { type Socket, createSocket } from 'node:dgram';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface SrvRow {
  readonly target: string;
  readonly port: number;
}

const TYPE_SRV = 33;
const CLASS_IN = 1;
const HEADER_BYTES = 12;
const NAME_ERROR = 3;
/** Response, recursion desired and available. */
const FLAGS = 0x8180;

export class SrvDns {
  readonly #socket: Socket = createSocket('udp4');
  readonly #records: ReadonlyMap<string, readonly SrvRow[]>;
  readonly queried = new Set<string>();

  /** `records` is keyed by full name, without the trailing dot. */
  private constructor(records: ReadonlyMap<string, readonly SrvRow[]>) {
    this.#records = records;
    this.#socket.on('message', (request, from) => {
      this.#socket.send(this.#answer(request), from.port, from.address);
    });
  }

  static async start(records: ReadonlyMap<string, readonly SrvRow[]>): Promise<SrvDns> {
    const dns = new SrvDns(records);
    await new Promise<void>((resolve) => dns.#socket.bind(0, '127.0.0.1', resolve));
    return dns;
  }

  /** Returns the `NODE_OPTIONS` that make a process query this server. */
  nodeOptions(directory: string): string {
    const file = join(directory, 'use-own-dns.cjs');
    const server = JSON.stringify([`127.0.0.1:${this.#socket.address().port}`]);
    writeFileSync(
      file,
      `const dns = require('node:dns/promises');
dns.Resolver = class extends dns.Resolver {
  constructor(options) { super(options); this.setServers(${server}); }
};
`,
    );
    return `--require ${file}`;
  }

  stop(): void {
    this.#socket.close();
  }

  #answer(request: Buffer): Buffer {
    let at = HEADER_BYTES;
    const labels: string[] = [];
    for (let length = request[at] ?? 0; length > 0; length = request[at] ?? 0) {
      labels.push(request.toString('latin1', at + 1, at + 1 + length));
      at += 1 + length;
    }
    // Include the name's terminator, the type and the class.
    const queried = request.subarray(HEADER_BYTES, at + 5);
    const name = labels.join('.').toLowerCase();
    this.queried.add(name);
    const isSrv = request.readUInt16BE(at + 1) === TYPE_SRV;
    const rows = isSrv ? (this.#records.get(name) ?? []) : [];
    const header = Buffer.alloc(HEADER_BYTES);
    request.copy(header, 0, 0, 2);
    header.writeUInt16BE(FLAGS | (rows.length > 0 ? 0 : NAME_ERROR), 2);
    header.writeUInt16BE(1, 4);
    header.writeUInt16BE(rows.length, 6);
    return Buffer.concat([header, queried, ...rows.map(answerRow)]);
  }
}

function answerRow({ target, port }: SrvRow): Buffer {
  const name = Buffer.concat([
    ...target.split('.').map((label) => Buffer.from(`\u0000${label}`, 'latin1')),
    Buffer.alloc(1),
  ]);
  let at = 0;
  for (const label of target.split('.')) {
    name[at] = label.length;
    at += 1 + label.length;
  }
  // A pointer to the queried name, then type, class, TTL, length, priority, weight and port.
  const head = Buffer.alloc(18);
  head.writeUInt16BE(0xc000 | HEADER_BYTES, 0);
  head.writeUInt16BE(TYPE_SRV, 2);
  head.writeUInt16BE(CLASS_IN, 4);
  head.writeUInt32BE(60, 6);
  head.writeUInt16BE(6 + name.length, 10);
  head.writeUInt16BE(port, 16);
  return Buffer.concat([head, name]);
}
