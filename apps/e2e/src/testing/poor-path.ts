/** Paths to a server with a long round trip, a slow uplink, or a proxy that has rules for each method. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { METHOD_ROWS } from '@conclave/wire';
import { freePorts } from './ports.js';
import { TestProcess, until } from './process.js';

export interface Path {
  /** `host:port`. */
  readonly address: string;
  close(): Promise<void>;
}

export interface LinkQuality {
  readonly roundTripMs?: number;
  /** The rate toward the server. The queue is unlimited, so small requests wait behind large ones. */
  readonly uplinkBitsPerSecond?: number;
  /** If set, the rate applies only to the connections that start with this text. */
  readonly slowIfStartsWith?: string;
}

const PACKET_BYTES = 8 * 1024;

function portOf(target: string): number {
  return Number(target.slice(target.lastIndexOf(':') + 1));
}

/** Starts a TCP relay to the port of `target` on the loopback interface. */
export async function poorLink(target: string, quality: LinkQuality): Promise<Path> {
  const { roundTripMs = 0, uplinkBitsPerSecond = Infinity, slowIfStartsWith = '' } = quality;
  const sockets = new Set<Socket>();
  const relay = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: portOf(target), noDelay: true });
    sockets.add(near).add(far);
    let isSlow: boolean | undefined;
    forward(near, far, roundTripMs / 2, (packet) => {
      isSlow ??= packet.toString('latin1').startsWith(slowIfStartsWith);
      return isSlow ? (8_000 * packet.length) / uplinkBitsPerSecond : 0;
    });
    forward(far, near, roundTripMs / 2, () => 0);
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${(relay.address() as AddressInfo).port}`,
    async close() {
      for (const socket of sockets) socket.destroy();
      await once(relay.close(), 'close');
    },
  };
}

function forward(
  from: Socket,
  to: Socket,
  delayMs: number,
  sendMs: (packet: Buffer) => number,
): void {
  /** Null is the end of the stream. */
  const queue: { readonly packet: Buffer | null; readonly dueMs: number }[] = [];
  let freeMs = 0;
  const deliver = (): void => {
    for (let next = queue[0]; next !== undefined && !to.destroyed; next = queue[0]) {
      const waitMs = next.dueMs - performance.now();
      if (waitMs > 0) return void setTimeout(deliver, waitMs).unref();
      queue.shift();
      if (next.packet === null) to.end();
      else to.write(next.packet);
    }
  };
  const push = (packet: Buffer | null): void => {
    freeMs = Math.max(freeMs, performance.now()) + (packet === null ? 0 : sendMs(packet));
    if (queue.push({ packet, dueMs: freeMs + delayMs }) === 1) deliver();
  };
  from.on('data', (data: Buffer) => {
    for (let at = 0; at < data.length; at += PACKET_BYTES)
      push(data.subarray(at, at + PACKET_BYTES));
  });
  from.on('close', () => push(null)).on('error', () => to.destroy());
}

/**
 * Starts nginx with a list of etcd's methods. It denies those in `denied` with 403, and responds to all
 * others, including Conclave's own, with 503.
 */
export async function methodRules(target: string, denied: readonly string[] = []): Promise<Path> {
  const [port = 0] = await freePorts(1);
  const directory = mkdtempSync(join(tmpdir(), 'conclave-nginx-'));
  const locations = METHOD_ROWS.filter(({ path }) => /^\/(etcdserverpb|v3)/.test(path)).map(
    ({ path }) =>
      `location = ${path} { ${denied.includes(path) ? 'return 403' : 'grpc_pass grpc://store'}; }`,
  );
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  writeFileSync(
    join(directory, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http { access_log off; ${temporary.map((name) => `${name}_temp_path ${name};`).join(' ')}
upstream store { server 127.0.0.1:${portOf(target)}; }
server { listen 127.0.0.1:${port} http2; client_max_body_size 0;
${locations.join('\n')}
location / { return 503; } } }`,
  );
  const nginx = new TestProcess('nginx', ['-e', 'stderr', '-p', directory, '-c', 'nginx.conf']);
  await until('nginx', () => isListening(port));
  return {
    address: `127.0.0.1:${port}`,
    async close() {
      await nginx.stop('SIGKILL');
      rmSync(directory, { recursive: true });
    },
  };
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(Boolean(socket.destroy())));
    socket.on('error', () => resolve(false));
  });
}
