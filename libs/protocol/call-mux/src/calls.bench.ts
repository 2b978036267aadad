// Measures the CPU time of a unary call on both sides, without a socket, with plain frames and with
// single frames. Bundle it with esbuild to run it.
import { EMPTY_METADATA, peerAt, Status } from '@conclave/base';
import { CallFrames } from '@conclave/wire';
import { MuxServer } from './mux-server.js';
import { MuxClient } from './mux-client.js';
import type { FrameSocketEvents, MessageSocket } from './message-socket.js';
import type { CallsOptions, CallsPorts } from './options.js';

const OPTIONS: CallsOptions = {
  callBufferedBytesMax: 1024 * 1024,
  callBatchBytes: 256 * 1024,
  callCreditBytes: 256 * 1024,
  requestBytesMax: 4 * 1024 * 1024,
  responseBytesMax: 64 * 1024 * 1024,
  callsMax: 100_000,
  linkBytesMax: 1024 * 1024 * 1024,
};

const tasks: (() => void)[] = [];
const PORTS: CallsPorts = {
  scheduler: { yieldTo: (task) => void tasks.push(task) },
  deadlines: null,
};

class BenchSocket implements MessageSocket {
  readonly rttMs = 1;
  readonly isClosed = false;
  readonly bufferedBytes = 0;
  other: FrameSocketEvents | null = null;
  bytes = 0;

  send(bytes: Uint8Array): void {
    this.bytes += bytes.length;
    tasks.push(() => this.other?.message(bytes));
  }

  sendAndNotify(bytes: Uint8Array): void {
    this.send(bytes);
  }

  close(): void {}

  destroy(reason: string): void {
    throw new Error(reason);
  }
}

function measure(frames: number, size: number): string {
  const [clientSocket, serverSocket] = [new BenchSocket(), new BenchSocket()];
  const handler = {
    open: (call: { send(bytes: Uint8Array): boolean; end(code: 0, text: string): void }) => ({
      message: (bytes: Uint8Array) => void call.send(bytes.subarray(0, 30)),
      halfClosed: () => call.end(Status.OK, ''),
      cancelled() {},
      drained() {},
    }),
  };
  const client = new MuxClient(clientSocket, OPTIONS, { members() {}, closed() {} }, PORTS);
  const server = new MuxServer(serverSocket, OPTIONS, handler, peerAt(''), () => {}, PORTS);
  [clientSocket.other, serverSocket.other] = [server, client];
  if (frames >= CallFrames.UNARY) server.allowUnary();
  client.welcomed({ type: 'welcome', frames, callsMax: OPTIONS.callsMax, version: '' });
  const request = new Uint8Array(280);
  let responses = 0;
  const events = { message() {}, ended: () => void responses++, drained() {} };
  const run = (calls: number): void => {
    for (let waves = Math.ceil(calls / size); waves > 0; waves--) {
      for (let i = 0; i < size; i++) {
        const call = client.open('/etcdserverpb.KV/Put', EMPTY_METADATA, 7_000, events);
        call.send(request);
        call.halfClose();
      }
      // A task may append further tasks.
      for (let i = 0; i < tasks.length; i++) tasks[i]?.();
      tasks.length = 0;
    }
  };
  run(100_000);
  [responses, clientSocket.bytes, serverSocket.bytes] = [0, 0, 0];
  const before = process.cpuUsage();
  run(400_000);
  const { user, system } = process.cpuUsage(before);
  const bytes = Math.round((clientSocket.bytes + serverSocket.bytes) / responses);
  return `${((user + system) / responses).toFixed(2)} us and ${bytes} bytes a call`;
}

for (const size of [1, 100, 1_000, 100, 1_000]) {
  console.log(`${size} per iteration, plain frames: ${measure(CallFrames.PLAIN, size)}`);
  console.log(`${size} per iteration, one frame each way: ${measure(CallFrames.UNARY, size)}`);
}
