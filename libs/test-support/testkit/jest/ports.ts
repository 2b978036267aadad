/**
 * Allocates loopback ports for servers that a test or tool starts, stops and restarts.
 *
 * The ports are below the kernel's ephemeral range, so neither `listen(0)` nor an outgoing connection
 * can take one. They are divided into blocks, and each block has a lock port. A process reserves a block
 * by listening on its lock port until it exits, which excludes all other processes that use this module.
 */
import { randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { type Server, createServer } from 'node:net';

const BLOCK_SIZE = 32;
/** Above the ports that browsers and `fetch` block, and the defaults of Kubernetes components. */
const FIRST_LOCK_PORT = 11_000;
/** The default ephemeral range starts here on Linux, and higher on macOS and Windows. */
const PORT_LIMIT = 32_768;
const PORTS_MIN = 4_096;
const BLOCK_COUNT = Math.floor((portLimit() - FIRST_LOCK_PORT) / (BLOCK_SIZE + 1));
const FIRST_PORT = FIRST_LOCK_PORT + BLOCK_COUNT;

/** Ports that this process has reserved and not yet returned, in ascending order. */
let unused: number[] = [];

/** Returns consecutive free TCP ports on 127.0.0.1, which are reserved until this process exits. */
export async function freePorts(count: number): Promise<number[]> {
  for (let attempt = 0; attempt < BLOCK_COUNT; attempt++) {
    if (unused.length < count) unused = await reserveBlocks(Math.ceil(count / BLOCK_SIZE));
    const ports = unused.splice(0, count);
    // An unrelated program may listen on a port of a reserved block.
    const probes = await listenOnAll(ports);
    if (probes === null) continue;
    await closeAll(probes);
    return ports;
  }
  throw new Error(`cannot find ${count} consecutive free ports`);
}

/** Reserves `count` consecutive blocks and returns their ports. */
async function reserveBlocks(count: number): Promise<number[]> {
  const candidates = BLOCK_COUNT - count + 1;
  const start = randomInt(BLOCK_COUNT);
  for (let i = 0; i < candidates; i++) {
    const block = (start + i) % candidates;
    const locks = await listenOnAll(sequence(FIRST_LOCK_PORT + block, count));
    if (locks === null) continue;
    for (const lock of locks) lock.unref();
    return sequence(FIRST_PORT + block * BLOCK_SIZE, count * BLOCK_SIZE);
  }
  throw new Error(`cannot reserve ${count * BLOCK_SIZE} consecutive ports; stop other test runs`);
}

/** Listens on all ports, or returns null and listens on none if one of them is in use. */
async function listenOnAll(ports: readonly number[]): Promise<Server[] | null> {
  const servers: Server[] = [];
  for (const port of ports) {
    const server = createServer();
    const error = await new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
      server.once('error', resolve).listen(port, '127.0.0.1', () => resolve(undefined));
    });
    if (error !== undefined) {
      await closeAll(servers);
      if (error.code === 'EADDRINUSE') return null;
      throw error;
    }
    // A listener would keep the Jest sandbox of a finished test file in memory.
    servers.push(server.removeAllListeners('error'));
  }
  return servers;
}

async function closeAll(servers: readonly Server[]): Promise<void> {
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
}

function sequence(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first + i);
}

/** If the ephemeral range leaves too few ports below it, an overlap is unavoidable. */
function portLimit(): number {
  const file = '/proc/sys/net/ipv4/ip_local_port_range';
  if (!existsSync(file)) return PORT_LIMIT;
  const firstEphemeral = Number.parseInt(readFileSync(file, 'utf8'), 10);
  const hasEnoughPorts = firstEphemeral >= FIRST_LOCK_PORT + PORTS_MIN;
  return hasEnoughPorts ? Math.min(firstEphemeral, PORT_LIMIT) : PORT_LIMIT;
}
