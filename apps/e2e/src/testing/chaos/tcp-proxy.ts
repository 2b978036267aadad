/**
 * TCP proxies between processes. Each member advertises a proxy port and listens elsewhere, so each
 * direction of each pair can be blocked, delayed or reset. The dialing process is identified
 * through /proc, so this works only on Linux.
 *
 * Blocking is silent, like a failed switch: bytes are buffered and neither side gets an error. On
 * healing, either the buffered bytes arrive late (like a TCP retransmission), or the connection is
 * reset.
 */
import { readFileSync, readdirSync, readlinkSync } from 'node:fs';
import { type Server, type Socket, connect, createServer } from 'node:net';
import type { Random } from '@conclave/base';

/** Bytes buffered in one direction of a connection before the proxy stops reading. */
const HELD_BYTES_MAX = 8 * 1024 * 1024;
/** Approximate retransmission delay of a lost packet. */
const RETRANSMIT_MS = 200;

/** The treatment of traffic from one process to another. */
export interface EdgePolicy {
  readonly blocked: boolean;
  readonly delayMs: number;
  readonly jitterMs: number;
  /** Probability that a chunk, and everything after it, is delayed by `RETRANSMIT_MS`. */
  readonly lossChance: number;
  /** A connection is blocked once it has carried this many bytes. */
  readonly bytesMax: number;
}

const OPEN: EdgePolicy = {
  blocked: false,
  delayMs: 0,
  jitterMs: 0,
  lossChance: 0,
  bytesMax: Infinity,
};

export interface ProxiedProcess {
  readonly name: string;
  readonly pid: number;
}

export class ProxyMesh {
  readonly #random: Random;
  readonly #processes: () => readonly ProxiedProcess[];
  readonly #policies = new Map<string, EdgePolicy>();
  readonly #servers: Server[] = [];
  readonly #pairs = new Set<Pair>();

  constructor(random: Random, processes: () => readonly ProxiedProcess[]) {
    this.#random = random;
    this.#processes = processes;
  }

  /** Starts a proxy for the process `to`, which listens on `targetPort`. */
  listen(to: string, port: number, targetPort: number): Promise<void> {
    const server = createServer((socket) => {
      const from = ownerOf(socket, this.#processes());
      const pair = new Pair(socket, connect(targetPort, '127.0.0.1'), from, to, this.#random, {
        policy: (a, b) => this.policy(a, b),
        closed: () => this.#pairs.delete(pair),
      });
      this.#pairs.add(pair);
    });
    this.#servers.push(server);
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, '127.0.0.1', resolve);
    });
  }

  policy(from: string, to: string): EdgePolicy {
    return this.#policies.get(`${from}>${to}`) ?? OPEN;
  }

  set(from: string, to: string, policy: Partial<EdgePolicy>): void {
    this.#policies.set(`${from}>${to}`, { ...this.policy(from, to), ...policy });
  }

  /**
   * Clears all policies. Buffered bytes are delivered if `late`; otherwise their connections are
   * reset.
   */
  heal(late: boolean): void {
    this.#policies.clear();
    for (const pair of this.#pairs) pair.healed(late);
  }

  /** Resets each connection with the given probability. */
  reset(chance: number): void {
    for (const pair of this.#pairs) if (this.#random.chance(chance)) pair.destroy();
  }

  close(): void {
    for (const pair of this.#pairs) pair.destroy();
    for (const server of this.#servers) server.close();
  }
}

interface PairPorts {
  policy(from: string, to: string): EdgePolicy;
  closed(): void;
}

/** A proxied connection, with one lane per direction. */
class Pair {
  readonly #client: Socket;
  readonly #target: Socket;
  readonly #lanes: readonly Lane[];
  readonly #ports: PairPorts;
  #destroyed = false;

  constructor(
    client: Socket,
    target: Socket,
    from: string,
    to: string,
    random: Random,
    ports: PairPorts,
  ) {
    this.#client = client;
    this.#target = target;
    this.#ports = ports;
    this.#lanes = [
      new Lane(client, target, random, () => ports.policy(from, to)),
      new Lane(target, client, random, () => ports.policy(to, from)),
    ];
    for (const socket of [client, target]) {
      socket.setNoDelay(true);
      socket.on('error', () => this.destroy());
      socket.on('close', () => {
        // A close is queued like data, so the other side sees it only when the lane is unblocked.
        if (this.#lanes.every((lane) => lane.ended)) this.destroy();
      });
    }
  }

  healed(late: boolean): void {
    const isHeld = this.#lanes.some((lane) => lane.held);
    if (isHeld && !late) this.destroy();
    else for (const lane of this.#lanes) lane.pump();
  }

  destroy(): void {
    if (this.#destroyed) return;
    this.#destroyed = true;
    for (const lane of this.#lanes) lane.stop();
    this.#client.destroy();
    this.#target.destroy();
    this.#ports.closed();
  }
}

/** One direction of a connection. A null chunk marks the end of the stream. */
class Lane {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #random: Random;
  readonly #policy: () => EdgePolicy;
  readonly #queue: { readonly bytes: Buffer | null; readonly dueMs: number }[] = [];
  #heldBytes = 0;
  #carriedBytes = 0;
  #lastDueMs = 0;
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;
  ended = false;

  constructor(from: Socket, to: Socket, random: Random, policy: () => EdgePolicy) {
    this.#from = from;
    this.#to = to;
    this.#random = random;
    this.#policy = policy;
    from.on('data', (bytes: Buffer) => this.#take(bytes));
    from.on('close', () => this.#take(null));
    to.on('drain', () => this.#resume());
  }

  get held(): boolean {
    return this.#queue.length > 0;
  }

  #take(bytes: Buffer | null): void {
    if (this.#stopped) return;
    const { delayMs, jitterMs, lossChance } = this.#policy();
    const isLost = this.#random.chance(lossChance);
    const lateMs = delayMs + jitterMs * this.#random.fraction() + (isLost ? RETRANSMIT_MS : 0);
    this.#lastDueMs = Math.max(this.#lastDueMs, performance.now() + lateMs);
    this.#queue.push({ bytes, dueMs: this.#lastDueMs });
    this.#heldBytes += bytes?.length ?? 0;
    if (this.#heldBytes > HELD_BYTES_MAX) this.#from.pause();
    this.pump();
  }

  pump(): void {
    while (!this.#stopped && !this.#policy().blocked) {
      if (this.#carriedBytes >= this.#policy().bytesMax) return;
      const next = this.#queue[0];
      if (next === undefined) return;
      const waitMs = next.dueMs - performance.now();
      if (waitMs > 0.5) {
        this.#timer ??= setTimeout(() => {
          this.#timer = null;
          this.pump();
        }, waitMs);
        return;
      }
      this.#queue.shift();
      this.#heldBytes -= next.bytes?.length ?? 0;
      if (next.bytes === null) {
        this.ended = true;
        this.#to.end();
        this.#to.destroySoon();
        return;
      }
      this.#carriedBytes += next.bytes.length;
      if (!this.#to.write(next.bytes)) this.#from.pause();
      else this.#resume();
    }
  }

  #resume(): void {
    if (this.#heldBytes <= HELD_BYTES_MAX) this.#from.resume();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#queue.length = 0;
  }
}

/**
 * Returns the name of the process that dialed the connection, or `?` if no test process holds it.
 */
function ownerOf(socket: Socket, processes: readonly ProxiedProcess[]): string {
  const hex = (port: number | undefined): string =>
    (port ?? 0).toString(16).toUpperCase().padStart(4, '0');
  const local = `:${hex(socket.remotePort)}`;
  const remote = `:${hex(socket.localPort)}`;
  for (const line of readFileSync('/proc/net/tcp', 'utf8').split('\n')) {
    const fields = line.trim().split(/\s+/);
    if (!fields[1]?.endsWith(local) || !fields[2]?.endsWith(remote)) continue;
    const link = `socket:[${fields[9]}]`;
    return processes.find(({ pid }) => holds(pid, link))?.name ?? '?';
  }
  return '?';
}

function holds(pid: number, link: string): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some((fd) => {
      try {
        return readlinkSync(`/proc/${pid}/fd/${fd}`) === link;
      } catch {
        return false;
      }
    });
  } catch {
    return false;
  }
}
