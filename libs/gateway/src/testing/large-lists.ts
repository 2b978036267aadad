/** Lists through a router, whose members and clients a test controls fragment by fragment. */
import {
  type FragmentFlow,
  Status,
  type StreamedMessage,
  type UnaryClientCall,
  compareBytes,
  concatBytes,
  peerAt,
} from '@conclave/base';
import { KeyValue, KvService, RangeRequest, RangeResponse, ResponseHeader } from '@conclave/wire';
import { FakeCluster, SeededClock } from './fake-cluster.js';
import { SessionModel } from './session-model.js';

export const KIB = 1024;
const REQUEST = RangeRequest.create({ key: Uint8Array.of(1), rangeEnd: Uint8Array.of(2) });

/** Member IDs of different sizes make headers of different sizes. */
export function response(memberId: bigint, fill = 7): Uint8Array {
  const header = ResponseHeader.create({ memberId, revision: 42 });
  const kvs = [KeyValue.create({ value: new Uint8Array(1024 * KIB).fill(fill) })];
  return RangeResponse.encode(RangeResponse.create({ header, kvs, count: 1 }));
}

/** A member's side of one attempt. */
export class Sender implements FragmentFlow {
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

export function setUp(responseBytesMax: number) {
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
  const start = (
    timeoutMs: number | null = null,
    { metadata = {}, address = '', limit = 0 } = {},
  ) => {
    const handler = cluster.router.unary({
      method,
      metadata: new Map(Object.entries(metadata)),
      timeoutMs: null,
      peer: peerAt(address),
    });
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
    const call = handler?.handle(
      responder,
      1,
      RangeRequest.encode({ ...REQUEST, limit }),
      timeoutMs,
      null,
    );
    /** Reads the whole response, and compares it. */
    const receives = (sender: Sender, expected: Uint8Array): boolean => {
      for (sender.sendUntilPaused(); client.message?.available; sender.sendUntilPaused()) {
        client.chunks.push(client.message.join());
      }
      return compareBytes(concatBytes(client.chunks), expected) === 0;
    };
    return Object.assign(client, { receives, cancel: () => call?.cancel() });
  };
  const lose = (): void => attempts.at(-1)?.onError(Status.UNAVAILABLE, '', 'lost');
  return {
    clock,
    members: cluster.members,
    router: cluster.router,
    attempts,
    cancelled,
    start,
    lose,
  };
}
