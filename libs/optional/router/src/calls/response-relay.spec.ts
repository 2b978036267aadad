import {
  type FragmentFlow,
  RESPONSE_MEMORY_EXHAUSTED,
  Status,
  type StreamedMessage,
  type UnaryClientCall,
  concatBytes,
  peerAt,
} from '@conclave/base';
import { KeyValue, KvService, RangeRequest, RangeResponse, ResponseHeader } from '@conclave/wire';
import { FakeCluster, SeededClock } from '../testing/fake-cluster.js';
import { SessionModel } from '../testing/session-model.js';

const KIB = 1024;
const REQUEST = RangeRequest.create({ key: Uint8Array.of(1), rangeEnd: Uint8Array.of(2) });

/** Member IDs of different sizes make headers of different sizes. */
function response(memberId: bigint, fill = 7): Buffer {
  const header = ResponseHeader.create({ memberId, revision: 42 });
  const kvs = [KeyValue.create({ value: new Uint8Array(1024 * KIB).fill(fill) })];
  return Buffer.from(RangeResponse.encode(RangeResponse.create({ header, kvs, count: 1 })));
}

/** A member's side of one attempt. */
class Sender implements FragmentFlow {
  isPaused = false;
  at = 0;
  readonly #bytes: Uint8Array;
  readonly #receive: ((fragment: Uint8Array) => void) | null | undefined;

  constructor(call: UnaryClientCall | undefined, bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#receive = call?.streamStarted?.(bytes.length, this);
  }

  pauseInput(): void {
    this.isPaused = true;
  }

  resumeInput(): void {
    this.isPaused = false;
  }

  sendUntilPaused(fragmentBytes = 60_000, end = this.#bytes.length): void {
    while (!this.isPaused && this.at < end) {
      const fragment = this.#bytes.subarray(this.at, this.at + fragmentBytes);
      this.at += fragment.length;
      this.#receive?.(fragment);
    }
  }
}

function setUp(responseBytesMax: number) {
  const clock = new SeededClock(1);
  const cluster = new FakeCluster(clock, 3, new SessionModel(clock), { responseBytesMax }).upAll();
  clock.run(500);
  const attempts: UnaryClientCall[] = [];
  const cancelled: UnaryClientCall[] = [];
  for (const member of cluster.members) {
    member.sendUnary = (call) => attempts.push(call) > 0;
    member.cancelUnary = (call) => void cancelled.push(call);
  }
  const method = KvService.range.path;
  const handler = cluster.router.unary({
    method,
    metadata: new Map(),
    timeoutMs: null,
    peer: peerAt(''),
  });
  const start = (timeoutMs: number | null = null) => {
    const client = {
      message: null as StreamedMessage | null,
      failure: '',
      chunks: [] as Uint8Array[],
    };
    const failed = (code: number, text: string): void => void (client.failure = `${code} ${text}`);
    const onResponse = (_call: unknown, message: unknown): void => {
      client.message = message as StreamedMessage;
      client.message.open({ readable() {}, failed });
    };
    const responder = { onResponse, onError: (_: unknown, c: number, t: string) => failed(c, t) };
    handler?.handle(responder, 1, RangeRequest.encode(REQUEST), timeoutMs, null);
    const readAll = (sender: Sender): Buffer => {
      for (sender.sendUntilPaused(); client.message?.available; sender.sendUntilPaused()) {
        client.chunks.push(client.message.join());
      }
      return Buffer.from(concatBytes(client.chunks));
    };
    return Object.assign(client, { readAll });
  };
  const lose = (): void => attempts.at(-1)?.onError(Status.UNAVAILABLE, '', 'lost');
  return { clock, router: cluster.router, attempts, cancelled, start, lose };
}

test('collects a response that fits, and starts over if the member fails', () => {
  const { router, attempts, start, lose } = setUp(4096 * KIB);
  const client = start();
  new Sender(attempts[0], response(1n)).sendUntilPaused(60_000, 900 * KIB);
  expect(client.message).toBeNull();
  lose();
  expect(RangeRequest.decode(attempts[1]?.request as Uint8Array).revision).toBe(0);
  expect(client.readAll(new Sender(attempts[1], response(2n, 8))).equals(response(2n, 8))).toBe(
    true,
  );
  expect(router.openCalls).toBe(0);
});

test.each([
  ['arrives slowly', 2_000, null, true],
  ['stalls', 8_000, null, false],
  ["exceeds the client's deadline", 2_000, 5_000, false],
])('a collected response that %s', (_name, pauseMs, timeoutMs, succeeds) => {
  const { clock, attempts, start } = setUp(4096 * KIB);
  const client = start(timeoutMs);
  const sender = new Sender(attempts[0], response(1n));
  for (let i = 0; i < 5; i++) {
    sender.sendUntilPaused(60_000, sender.at + 1);
    clock.run(pauseMs);
  }
  expect(client.readAll(sender).equals(response(1n))).toBe(succeeds);
  expect(client.failure).toBe(succeeds ? '' : '14 etcdserver: request timed out');
});

describe('a response that does not fit', () => {
  function relaying() {
    const test = setUp(1024 * KIB);
    const client = test.start();
    const sender = new Sender(test.attempts[0], response(1n));
    sender.sendUntilPaused();
    return { ...test, client, sender };
  }

  test("is relayed at the client's speed, for longer than the request timeout", () => {
    const { clock, router, client, sender } = relaying();
    expect(sender.at).toBeLessThan(200 * KIB);
    clock.run(10_000);
    expect(client.readAll(sender).equals(response(1n))).toBe(true);
    expect([router.openCalls, sender.isPaused]).toEqual([0, false]);
  });

  test('continues on another member at the same revision', () => {
    const { attempts, client, lose } = relaying();
    lose();
    expect(RangeRequest.decode(attempts[1]?.request as Uint8Array).revision).toBe(42);
    const second = new Sender(attempts[1], response(1n << 40n));
    second.sendUntilPaused(7_001);
    expect(client.readAll(second).equals(response(1n))).toBe(true);
  });

  test('continues on a member that does not stream', () => {
    const { attempts, client, lose } = relaying();
    lose();
    attempts[1]?.onResponse(response(300n));
    expect(response(1n).equals(client.message?.join() as Uint8Array)).toBe(true);
  });

  test('fails if the other member returns different data', () => {
    const { router, attempts, cancelled, client, lose } = relaying();
    lose();
    new Sender(attempts[1], response(2n, 8)).sendUntilPaused();
    expect(client.failure).toMatch(/^14 /);
    expect([router.openCalls, cancelled]).toEqual([0, [attempts[1]]]);
  });

  test('cancels the call to the member if the client leaves', () => {
    const { router, attempts, cancelled, client } = relaying();
    client.message?.cancel();
    expect([router.openCalls, cancelled]).toEqual([0, attempts]);
  });

  test('waits for memory, is rejected if too many wait, and evicts a stalled reader', () => {
    const { clock, attempts, start, client } = relaying();
    const others = [1, 2, 3].map((i) => {
      const other = start();
      const sender = new Sender(attempts[i], response(1n));
      sender.sendUntilPaused();
      return { other, sender };
    });
    const exhausted = `${Status.UNAVAILABLE} ${RESPONSE_MEMORY_EXHAUSTED}`;
    expect(others.map(({ other }) => other.message !== null)).toEqual([true, false, false]);
    expect(others[2]?.other.failure).toBe(exhausted);
    clock.run(2_500);
    expect(client.failure).toBe(exhausted);
    expect(others[1]?.other.readAll(others[1].sender).equals(response(1n))).toBe(true);
  });
});
