import { once } from 'node:events';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';
import { Readable } from 'node:stream';
import { NO_PROBE } from '@conclave/base';
import { InputScheduler } from '@conclave/overload';
import { PacedSocket } from './paced-socket.js';

const iteration = (): Promise<void> => new Promise(setImmediate);

test('the input of a socket waits in the queue, and all of it arrives in order', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay();
  const [socket] = (await once(server, 'connection')) as [Socket];
  let [nowMs, received] = [0, ''];
  const tasks: (() => void)[] = [];
  const input = new InputScheduler({
    probe: NO_PROBE,
    clock: { monotonicMs: () => nowMs },
    scheduler: { yieldTo: (task) => void tasks.push(task) },
    after() {},
  });
  // Each read takes two bytes, and spends the budget of an iteration.
  const process = (chunk: Buffer): number => {
    nowMs += 20;
    received += chunk.toString('latin1', 0, 2);
    return Math.min(2, chunk.length);
  };
  const receiver = { peer: { address: 'a:1' }, isSuspendable: false, setSuspended() {} };
  PacedSocket.attach(socket, { ...receiver, callsOpened: 0, process }, input);
  const send = async (text: string): Promise<void> => {
    await new Promise((resolve) => client.write(text, resolve));
    await iteration().then(iteration);
  };

  await send('a');
  await send('bcdef');
  await send('gh');
  const waiting = received;
  while (received.length < 8) await iteration().then(tasks.shift());
  client.destroy();
  server.close();
  expect(waiting).toBe('a');
  expect(received).toBe('abcdefgh');
});

describe('with more connections than one iteration serves', () => {
  const KIB = 1024;

  /** Each read spends the budget of an iteration, and takes at most `readBytes`. */
  async function connectMany(unreadBytesMax: number, readBytes = Infinity) {
    let nowMs = 0;
    const tasks: (() => void)[] = [];
    const input = new InputScheduler({
      probe: NO_PROBE,
      clock: { monotonicMs: () => nowMs },
      scheduler: { yieldTo: (task) => void tasks.push(task) },
      memory: { unreadBytesMax },
      after() {},
    });
    const peers = Array.from({ length: 100 }, (_, i) => {
      const socket = new Readable({ read() {} });
      const peer = { socket, sent: [] as Buffer[], read: [] as Buffer[] };
      const process = (chunk: Buffer): number => {
        nowMs += 20;
        peer.read.push(chunk.subarray(0, readBytes));
        return Math.min(readBytes, chunk.length);
      };
      const receiver = { peer: { address: `a:${i}` }, isSuspendable: false, setSuspended() {} };
      PacedSocket.attach(socket, { ...receiver, callsOpened: 0, process }, input);
      return peer;
    });
    await iteration();
    const total = (of: 'sent' | 'read'): number =>
      peers.flatMap((peer) => peer[of]).reduce((sum, { length }) => sum + length, 0);
    const unreadBytes = (): number => total('sent') - total('read');
    /** Sends these reads on each connection, and returns the most that was unread. */
    async function send(...sizes: number[]): Promise<number> {
      let mostBytes = 0;
      for (const { socket, sent } of peers) {
        for (const size of sizes) {
          sent.push(Buffer.alloc(size, sent.length));
          socket.push(sent.at(-1));
          await iteration();
          mostBytes = Math.max(mostBytes, unreadBytes());
        }
      }
      return mostBytes;
    }
    async function finish(): Promise<void> {
      while (unreadBytes() > 0) await iteration().then(tasks.shift());
      const isWhole = peers.map(({ sent, read }) =>
        Buffer.concat(sent).equals(Buffer.concat(read)),
      );
      expect(isWhole).not.toContain(false);
    }
    return { send, finish };
  }

  test.each([
    [[64 * KIB, 64 * KIB], Infinity],
    [[100, 64 * KIB, 64 * KIB], Infinity],
    [[15 * KIB], Infinity],
    [[64 * KIB, 64 * KIB], 10 * KIB],
  ])('reads of %j bytes wait only within their memory, taking %d at a time', async (sizes, max) => {
    const { send, finish } = await connectMany(1_024 * KIB, max);
    expect(await send(...sizes)).toBeLessThanOrEqual(1_024 * KIB);
    await finish();
  });

  test('all reads wait if they fit, also after earlier ones that did not', async () => {
    const { send, finish } = await connectMany(1_024 * KIB);
    await send(64 * KIB, 64 * KIB);
    await finish();
    expect(await send(10 * KIB)).toBeGreaterThanOrEqual(99 * 10 * KIB);
    await finish();
  });
});
