import { once } from 'node:events';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';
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
