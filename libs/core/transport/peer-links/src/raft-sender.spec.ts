// Tests the order and cost of Raft messages on a connection that accepts bytes only on request.
import { randomBytes } from 'node:crypto';
import { DecodeError, MessageType, type RaftMessage, decodeRaftFrame } from '@conclave/wire';
import type { MessageSocket } from '@conclave/call-mux';
import { DEFAULT_LINK_OPTIONS } from './options.js';
import { RaftFrameAssembler, RaftSender } from './raft-sender.js';
import { append, heartbeat } from './testing/messages.js';

const MIB = 1024 * 1024;

class SlowConnection implements MessageSocket {
  readonly isClosed = false;
  readonly rttMs = -1;
  readonly sender = new RaftSender(this, { clusterId: 7n, from: 1n, to: 2n }, DEFAULT_LINK_OPTIONS);
  readonly received: RaftMessage[] = [];
  readonly #buffer: { bytes: Uint8Array; notifies: boolean }[] = [];
  readonly #assembler = new RaftFrameAssembler(DEFAULT_LINK_OPTIONS.raftPayloadBytesMax);
  carriedBytes = 0;

  get bufferedBytes(): number {
    return this.#buffer.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  send(bytes: Uint8Array): void {
    this.#buffer.push({ bytes, notifies: false });
  }

  sendAndNotify(bytes: Uint8Array): void {
    this.#buffer.push({ bytes, notifies: true });
  }

  close(): void {}

  destroy(): void {}

  /** Delivers WebSocket messages until `count` more Raft messages have arrived, or none is left. */
  carry(count = Infinity): void {
    const target = this.received.length + count;
    while (this.received.length < target) {
      const next = this.#buffer.shift();
      if (next === undefined) return;
      this.carriedBytes += next.bytes.length;
      const frame = this.#assembler.push(next.bytes);
      if (frame !== null) this.received.push(...decodeRaftFrame(frame, 1, 2));
      if (next.notifies) this.sender.drained();
    }
  }
}

function large(index: number, data: Uint8Array): RaftMessage {
  return { ...append(index, 0), entries: [{ term: 5, index, type: 0, data }] };
}

test.each([3, 30])('an entry of %d MiB is sent once, and delays a heartbeat by 1 MiB', (mib) => {
  const link = new SlowConnection();
  const data = randomBytes(mib * MIB);
  expect(link.sender.send([large(1, data)])).toBe(0);
  for (let n = 0; n < mib - 1; n++) {
    const before = link.carriedBytes;
    expect(link.sender.send([heartbeat(n)])).toBe(0);
    link.carry(1);
    expect(link.received.at(-1)?.type).toBe(MessageType.HEARTBEAT);
    expect(link.carriedBytes - before).toBeLessThan(1.01 * MIB);
  }
  link.carry();
  expect(data.equals(link.received.at(-1)?.entries[0]?.data as Uint8Array)).toBe(true);
  expect(link.carriedBytes).toBeLessThan(1.001 * data.length);
});

test('appends and proposals stay in order around large entries', () => {
  const link = new SlowConnection();
  const entries = [1, 3 * MIB, 0].map((n) => ({
    term: 0,
    index: 0,
    type: 0 as const,
    data: new Uint8Array(n),
  }));
  const proposal = { ...heartbeat(0), type: MessageType.PROPOSE, entries };
  link.sender.send([append(1, 10), append(2, 3 * MIB), append(3, 20)]);
  link.sender.send([proposal, append(4, 30)]);
  link.carry();
  link.sender.send([append(5, 40)]);
  link.carry();
  const sizes = link.received.map((m) => m.entries.map(({ data }) => data.length));
  expect(sizes).toEqual([[10], [3 * MIB], [20], [1, 3 * MIB, 0], [30], [40]]);
});

test('the queue is bounded, and heartbeats pass while it is full', () => {
  const link = new SlowConnection();
  const data = new Uint8Array(30 * MIB);
  const send = (count: number, bytes: number): number =>
    link.sender.send(Array.from({ length: count }, () => large(1, data.subarray(0, bytes))));
  expect([send(5, 30 * MIB), send(22, MIB), link.sender.send([heartbeat(0)])]).toEqual([2, 2, 0]);
});

test.each([
  { error: /no data/, fragments: [[0x80, 1]] },
  { error: /exceeds the limit/, fragments: [[0x80, 0, 1, 0, 0, 9]] },
  { error: /does not fit/, fragments: [[0x80, 1, 0, 0, 0, 9, 9]] },
  {
    error: /does not fit/,
    fragments: [
      [0x80, 3, 0, 0, 0, 9],
      [0x80, 2, 0, 0, 0, 9],
    ],
  },
])('rejects invalid fragments: $error', ({ error, fragments }) => {
  const push = (): void => {
    const assembler = new RaftFrameAssembler(100);
    for (const bytes of fragments) assembler.push(Uint8Array.from(bytes));
  };
  expect(push).toThrow(DecodeError);
  expect(push).toThrow(error);
});
