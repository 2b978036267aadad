/** The entry point of the server's thread. It runs commands one at a time. A failure ends the thread. */
import { parentPort } from 'node:worker_threads';
import { assertDefined, unreachable } from '@conclave/base';
import { ClientProxy } from './client-proxy.js';
import type { Command, Reply } from './messages.js';
import { TestMember } from './test-member.js';

const port = assertDefined(parentPort, 'the test server runs in a worker thread');
const proxy = new ClientProxy();
let member: TestMember;

async function run(command: Command): Promise<Reply> {
  switch (command.type) {
    case 'start': {
      const endpoint = await proxy.listen();
      member = await TestMember.start(endpoint);
      proxy.targetPort = await member.listen();
      return endpoint;
    }
    case 'advance-clock':
      return member.advanceClock(command.ms);
    case 'drop-connections':
      return proxy.dropConnections();
    case 'compact':
      return member.compact();
    default:
      return unreachable(command);
  }
}

let last = Promise.resolve();
port.on('message', (command: Command) => {
  last = last.then(async () => port.postMessage(await run(command)));
  // Unlike an unhandled rejection, an exception ends the thread whatever NODE_OPTIONS contains.
  last.catch((error: unknown) =>
    setImmediate(() => {
      throw error;
    }),
  );
});
