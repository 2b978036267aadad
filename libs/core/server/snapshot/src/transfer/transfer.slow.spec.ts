import {
  crc32c,
  type DiskFailure,
  encodeUtf8,
  type EngineOp,
  NO_PROBE,
  Random,
} from '@conclave/base';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import {
  DecodeError,
  decodeLinkFrames,
  encodeLinkFrames,
  type LinkFrame,
  type SnapshotAckFrame,
  type SnapshotBeginFrame,
  type SnapshotChunkFrame,
  type SnapshotEndFrame,
  type SnapshotMeta,
} from '@conclave/wire';
import { meta, readHead } from '../testing/header.js';
import {
  NO_THROTTLE,
  type OutgoingEvents,
  type OutgoingStream,
  type ReceivedState,
  SnapshotFormat,
  type Throttle,
} from '../types.js';
import { PROGRESS_KEY, engineDestination } from './destination.js';
import { SnapshotReceiver, type SnapshotReceiverOptions } from './snapshot-receiver.js';
import { SnapshotSender, type SnapshotSenderOptions } from './snapshot-sender.js';

type DataFrame = SnapshotBeginFrame | SnapshotChunkFrame | SnapshotEndFrame;
/** Returns the frames to deliver in place of `frame`, or 'cut' to break the connection. */
type Hook = (frame: DataFrame, sent: number) => readonly DataFrame[] | 'cut';

/**
 * A sender and a receiver over a loopback that encodes every frame and can inject faults. Their
 * in-memory engines lose unflushed data in a crash.
 */
class Loopback {
  readonly tasks = new TaskQueue();
  readonly source = new MemoryEngine(this.tasks);
  readonly random = new Random(Number(process.env['SEED'] ?? 20_260_840));
  receiver: SnapshotReceiver;
  readonly sender: SnapshotSender;
  hook: Hook = (frame) => [frame];
  ackHook: (frame: SnapshotAckFrame) => boolean = () => true;
  /** Breaks the last connection and drops its frames in flight. */
  cut: () => void = () => {};
  /** Opens the last connection without waiting for its task. */
  opened: () => void = () => {};
  sent = 0;
  connections = 0;
  /** Numbers of the chunks that were sent. */
  readonly chunks: number[] = [];
  readonly acks: SnapshotAckFrame[] = [];
  readonly states: { state: ReceivedState; engine: MemoryEngine }[] = [];
  readonly discarded: number[] = [];
  /** Prevents the creation of an empty state. */
  freshFailure: DiskFailure | null = null;
  applied = 0;
  throttle: Throttle = NO_THROTTLE;
  indexMin = 0;
  rowsSeen = 0;

  constructor(
    readonly senderOptions: Partial<SnapshotSenderOptions> = {},
    readonly receiverOptions: Partial<SnapshotReceiverOptions> = {},
  ) {
    this.receiver = this.newReceiver();
    this.sender = new SnapshotSender(
      {
        clusterId: 7n,
        chunkBytes: 200,
        fileBlockBytes: 200,
        retainedMax: 2,
        retentionTicks: 20,
        silenceTicksMax: 10,
        attemptsMax: 1_000,
        retryTicks: 1,
        ...senderOptions,
      },
      {
        directory: {
          checkpoint: (_engine, _inspect, done) => done({ code: 'EPERM', message: '' }, null),
        },
        engine: () => this.source,
        readHead,
        indexMin: () => this.indexMin,
        open: (_to, events) => this.connect(events),
        throttle: (bytes, resume) => this.throttle(bytes, resume),
        random: this.random,
        probe: NO_PROBE,
      },
    );
  }

  newReceiver(): SnapshotReceiver {
    return new SnapshotReceiver(
      {
        clusterId: 7n,
        feature: 5,
        rowBytesMax: 10_000,
        creditChunks: 3,
        flushBytes: 500,
        retentionTicks: 50,
        ...this.receiverOptions,
      },
      {
        fresh: (_format, done) => {
          if (this.freshFailure !== null) return done(this.freshFailure, null);
          const engine = new MemoryEngine(this.tasks);
          const state = { stateNumber: this.states.length + 2, engine };
          this.states.push({ state, engine });
          this.tasks.yieldTo(() => done(null, engineDestination(state)));
        },
        discard: (state) => void this.discarded.push(state.stateNumber),
        readHead,
        validate: (m) => (m.index <= this.applied ? 'this member is past it' : null),
        probe: NO_PROBE,
      },
    );
  }

  fill(index: number, rows = 40, valueBytes = 30, feature = 1): void {
    const ops: EngineOp[] = [
      { type: 'put', key: encodeUtf8('Mhead'), value: encodeUtf8(`${index} ${feature}`) },
    ];
    for (let i = 0; i < rows; i++) {
      const key = encodeUtf8(`v${String(i).padStart(5, '0')}`);
      ops.push({ type: 'put', key, value: new Uint8Array(valueBytes).fill(i + index) });
    }
    this.write(...ops);
  }

  write(...ops: EngineOp[]): void {
    this.source.write(ops, () => {});
    this.tasks.run();
  }

  connect(events: OutgoingEvents, receiver = this.receiver): OutgoingStream {
    this.connections++;
    let open = true;
    const tasks = this.tasks;
    const end = (reason: string): void => {
      if (!open) return;
      open = false;
      tasks.yieldTo(() => {
        events.closed(reason);
        incoming.closed(reason);
      });
    };
    this.cut = () => end('cut');
    this.opened = () => events.opened();
    const incoming = receiver.accept(1n, {
      ack: (frame) => {
        this.acks.push(frame);
        const bytes = encodeLinkFrames([frame]);
        tasks.yieldTo(() => {
          if (open && this.ackHook(frame)) events.ack(one(bytes) as SnapshotAckFrame);
        });
      },
      close: end,
    });
    const deliver = (frame: LinkFrame): void => {
      if (frame.type === 'snapshot-begin') incoming.begin(frame);
      else if (frame.type === 'snapshot-chunk') incoming.chunk(frame);
      else if (frame.type === 'snapshot-end') incoming.end(frame);
    };
    // As in `peer-links`, a decoding error closes the connection.
    const arrive = (bytes: Uint8Array): void => {
      try {
        deliver(one(bytes));
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        end(error.message);
      }
    };
    tasks.yieldTo(() => open && events.opened());
    return {
      send: (frame) => {
        if (!open) return true;
        if (frame.type === 'snapshot-chunk') this.chunks.push(frame.number);
        const result = this.hook(frame, this.sent++);
        if (result === 'cut') end('cut');
        else {
          for (const f of result) {
            const bytes = encodeLinkFrames([f]);
            tasks.yieldTo(() => open && arrive(bytes));
          }
        }
        // Apply backpressure at random.
        if (!this.random.chance(0.3)) return true;
        tasks.yieldTo(() => events.drained());
        return false;
      },
      close: end,
    };
  }

  /** Runs tasks and ticks until the transfer ends or `ticks` have passed. */
  send(ticks = 200): SnapshotMeta | null | undefined {
    let result: SnapshotMeta | null | undefined;
    this.sender.send(2n, (m) => (result = m));
    for (let i = 0; i < ticks && result === undefined; i++) this.tick();
    return result;
  }

  tick(): void {
    this.tasks.run();
    this.sender.tick();
    this.receiver.tick();
    this.tasks.run();
  }

  /** Takes the received state, and expects it to equal `source`. */
  expectReceived(index: number): void {
    const state = this.receiver.take(meta(index));
    expect(state).not.toBeNull();
    expect(dump((state as ReceivedState).engine as MemoryEngine)).toEqual(dump(this.source));
    expect(this.receiver.take(meta(index))).toBeNull();
  }
}

function one(bytes: Uint8Array): LinkFrame {
  return decodeLinkFrames(bytes)[0] as LinkFrame;
}

function dump(engine: MemoryEngine): string[] {
  return engine.dump().map((r) => `${Buffer.from(r.key)}=${Buffer.from(r.value).toString('hex')}`);
}

describe('an uninterrupted transfer', () => {
  test('delivers every row and releases all resources', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    expect(loopback.send()).toEqual(meta(10));
    expect(loopback.connections).toBe(1);
    expect(loopback.chunks.length).toBeGreaterThan(5);
    expect([loopback.sender.retainedCount, loopback.source.openSnapshots]).toEqual([0, 0]);
    loopback.expectReceived(10);
    expect(loopback.discarded).toEqual([]);
  });

  test('excludes writes made during the transfer', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    const before = dump(loopback.source);
    loopback.hook = (frame, sent) => {
      if (sent === 4) {
        loopback.source.write([{ type: 'delete', key: encodeUtf8('v00001') }], () => {});
      }
      return [frame];
    };
    loopback.send();
    const state = loopback.receiver.take(meta(10));
    expect(dump(state?.engine as MemoryEngine)).toEqual(before);
  });

  test('is durable, without the progress row, once it is reported', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.send();
    loopback.states[0]?.engine.crash();
    expect(dump(loopback.states[0]?.engine as MemoryEngine)).toEqual(dump(loopback.source));
  });

  test('carries rows larger than a chunk, and many small ones', () => {
    const loopback = new Loopback();
    loopback.fill(10, 2_000, 3);
    const large = { type: 'put', key: encodeUtf8('v00007'), value: new Uint8Array(3_333) } as const;
    loopback.write(large);
    expect(loopback.send()).toEqual(meta(10));
    loopback.expectReceived(10);
  });

  test("does not exceed the receiver's credit", () => {
    const loopback = new Loopback({}, { creditChunks: 2 });
    loopback.fill(10);
    loopback.ackHook = (frame) => frame.next === 0;
    loopback.send(3);
    expect(loopback.chunks).toEqual([0, 1]);
  });

  test('does not time out while the sender captures its state', () => {
    const loopback = new Loopback({ attemptsMax: 1 });
    loopback.fill(10);
    const done = jest.fn();
    loopback.sender.send(2n, done);
    loopback.opened();
    for (let i = 0; i < 100; i++) loopback.sender.tick();
    loopback.tasks.run();
    expect(done.mock.calls).toEqual([[meta(10)]]);
  });

  test('does not time out while the receiver verifies a large state', () => {
    const loopback = new Loopback({ silenceTicksMax: 3 });
    loopback.fill(10, 3_000);
    let done: SnapshotMeta | null | undefined;
    loopback.sender.send(2n, (m) => (done = m));
    for (let i = 0; i < 20_000 && done === undefined; i++) {
      loopback.tasks.runOne();
      if (i > 500 && loopback.chunks.length > 600 && i % 3 === 0) {
        loopback.receiver.tick();
        loopback.tasks.runOne();
        loopback.sender.tick();
      }
    }
    expect(done).toEqual(meta(10));
    expect(loopback.connections).toBe(1);
  });
});

describe('throttling', () => {
  test('delays each chunk, but does not delay close', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    const held: (() => void)[] = [];
    loopback.throttle = (bytes, resume) => {
      expect(bytes).toBeGreaterThan(0);
      held.push(resume);
    };
    let done: SnapshotMeta | null | undefined;
    loopback.sender.send(2n, (meta) => (done = meta));
    loopback.tasks.run();
    for (let chunks = 1; chunks <= 4; chunks++) {
      expect([loopback.chunks.length, held.length]).toEqual([chunks, 1]);
      held.shift()?.();
      loopback.tasks.run();
    }
    let released = false;
    loopback.sender.close(() => (released = true));
    loopback.tasks.run();
    expect([done, released, loopback.source.openSnapshots]).toEqual([null, true, 0]);
    const { length } = loopback.chunks;
    for (const resume of held) resume();
    loopback.tasks.run();
    expect(loopback.chunks.length).toBe(length);
  });
});

describe('the receiver rejects', () => {
  test.each([
    ['the snapshot belongs to a different cluster', { clusterId: 8n }],
    ['unsupported snapshot format 9; this member supports up to 2', { format: 9 }],
    ['the snapshot requires feature number 6, but this member supports up to 5', { feature: 6 }],
    ['this member is past it', { meta: meta(2) }],
  ])('an offer without creating a state: %s', (text, fields) => {
    const loopback = new Loopback();
    loopback.applied = 5;
    loopback.fill(10);
    loopback.hook = (frame) => [frame.type === 'snapshot-begin' ? { ...frame, ...fields } : frame];
    expect(loopback.send()).toBeNull();
    expect(loopback.acks.map((ack) => [ack.state, ack.text])).toEqual([['refused', text]]);
    expect([loopback.chunks.length, loopback.states.length, loopback.sender.retainedCount]).toEqual(
      [0, 0, 0],
    );
  });

  test('a state whose header differs from the announced one', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.hook = (frame) => [
      frame.type === 'snapshot-begin' ? { ...frame, meta: meta(11) } : frame,
    ];
    expect(loopback.send()).toBeNull();
    expect(loopback.acks.at(-1)?.text).toBe('the snapshot does not match its announced metadata');
    expect(loopback.discarded).toEqual([2]);
  });

  test.each([
    ['an early row, before it was flushed', 'v00000', 2],
    ['the last row, at the end', 'v00039', null],
  ])('a state in which the engine corrupted %s', (_what, key, chunk) => {
    const loopback = new Loopback();
    loopback.fill(10);
    let changed = false;
    loopback.hook = (frame) => {
      const at = frame.type === 'snapshot-chunk' ? frame.number : null;
      if (frame.type !== 'snapshot-begin' && at === chunk && !changed) {
        changed = true;
        const op: EngineOp = { type: 'put', key: encodeUtf8(key), value: new Uint8Array(30) };
        const engine = loopback.states[0]?.engine as MemoryEngine;
        loopback.tasks.run();
        engine.write([op], () => {});
      }
      return [frame];
    };
    expect(loopback.send()).toBeNull();
    expect(loopback.acks.at(-1)?.text).toBe(
      'the stored snapshot does not match the one that was sent',
    );
    expect(loopback.discarded).toEqual([2]);
  });
});

describe('a transfer with invalid frames', () => {
  const once = (change: (frame: SnapshotChunkFrame) => readonly DataFrame[]): Hook => {
    let done = false;
    return (frame) => {
      if (done || frame.type !== 'snapshot-chunk' || frame.number !== 4) return [frame];
      done = true;
      return change(frame);
    };
  };
  const flip = (data: Uint8Array): Uint8Array => {
    const copy = data.slice();
    copy[9] = (copy[9] as number) ^ 1;
    return copy;
  };
  test.each<[string, (frame: SnapshotChunkFrame) => readonly DataFrame[]]>([
    ['a corrupted chunk', (f) => [{ ...f, data: flip(f.data) }]],
    ['a missing chunk', () => []],
    ['a duplicate chunk', (f) => [f, f]],
    ['a chunk out of order', (f) => [{ ...f, number: 5 }]],
    ['a chunk of a different snapshot', (f) => [{ ...f, snapshotId: 99n }]],
    ['a shortened chunk', (f) => [{ ...f, data: f.data.subarray(1) }]],
  ])('resumes on a new connection after %s', (_name, change) => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.hook = once(change);
    expect(loopback.send()).toEqual(meta(10));
    expect(loopback.connections).toBe(2);
    expect(loopback.chunks.filter((n) => n === 0).length).toBe(1);
    expect(loopback.states.length).toBe(1);
    loopback.expectReceived(10);
  });

  test.each<[string, (f: SnapshotChunkFrame) => SnapshotChunkFrame]>([
    ['different rows', (f) => ({ ...f, data: flip(f.data), crc: crc32c(flip(f.data)) })],
    [
      'an invalid row',
      (f) => {
        const data = Uint8Array.of(PROGRESS_KEY.length, ...PROGRESS_KEY, 0);
        return { ...f, data, crc: crc32c(data) };
      },
    ],
  ])('is rejected if a chunk has a valid checksum but %s', (_name, change) => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.hook = once((frame) => [change(frame)]);
    expect(loopback.send()).toBeNull();
    expect(loopback.receiver.take(meta(10))).toBeNull();
    expect(loopback.discarded).toEqual([2]);
  });

  test('is rejected if the end frame has different totals', () => {
    for (const fields of [{ rows: 3 }, { bytes: 3 }, { crc: 3 }]) {
      const loopback = new Loopback();
      loopback.fill(10);
      loopback.hook = (frame) => [frame.type === 'snapshot-end' ? { ...frame, ...fields } : frame];
      expect(loopback.send()).toBeNull();
      expect(loopback.acks.at(-1)?.text).toBe(
        'the received rows do not match the checksum of the sender',
      );
    }
  });
});

describe('an interrupted transfer', () => {
  test('resumes from any point without starting over', () => {
    const whole = new Loopback();
    whole.fill(10);
    whole.write({ type: 'put', key: encodeUtf8('v00011'), value: new Uint8Array(1_000) });
    whole.send();
    for (let point = 0; point < whole.sent; point++) {
      const loopback = new Loopback();
      loopback.fill(10);
      loopback.write({ type: 'put', key: encodeUtf8('v00011'), value: new Uint8Array(1_000) });
      let cut = false;
      loopback.hook = (frame, sent) => {
        if (sent !== point || cut) return [frame];
        cut = true;
        return 'cut';
      };
      expect(loopback.send()).toEqual(meta(10));
      expect(loopback.connections).toBe(2);
      expect(loopback.chunks.length).toBeLessThan(whole.chunks.length + 10);
      expect([loopback.sender.retainedCount, loopback.source.openSnapshots]).toEqual([0, 0]);
      loopback.expectReceived(10);
    }
  });

  test('resumes from a nearby mark in a stream of thousands of chunks', () => {
    const loopback = new Loopback({ chunkBytes: 22 });
    loopback.fill(10, 5_000, 3);
    let cut = false;
    loopback.hook = (frame) => {
      if (cut || frame.type !== 'snapshot-chunk' || frame.number !== 2_345) return [frame];
      cut = true;
      return 'cut';
    };
    expect(loopback.send(5_000)).toEqual(meta(10));
    expect(loopback.chunks.length).toBeLessThan(2_501 + 10);
    loopback.expectReceived(10);
  });

  test('completes even if every third frame breaks the connection', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.hook = (frame, sent) => (sent % 3 === 2 ? 'cut' : [frame]);
    expect(loopback.send(2_000)).toEqual(meta(10));
    expect(loopback.connections).toBeGreaterThan(4);
    loopback.expectReceived(10);
  });

  test('resumes after lost acknowledgements cause a timeout', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.ackHook = (frame) => frame.next < 4 || loopback.connections > 1;
    expect(loopback.send(2_000)).toEqual(meta(10));
    expect(loopback.connections).toBeGreaterThan(1);
    loopback.expectReceived(10);
  });

  test('resumes from the progress row after the receiver crashes at any step', () => {
    for (let point = 1; point < 400; point += 1) {
      const loopback = new Loopback({}, { flushBytes: 400 });
      loopback.fill(10, 80);
      let result: SnapshotMeta | null | undefined;
      loopback.sender.send(2n, (m) => (result = m));
      let steps = 0;
      while (steps < point && loopback.tasks.runOne()) steps++;
      if (result !== undefined) {
        expect(point).toBeGreaterThan(60);
        break;
      }
      const crashed = loopback.states[0];
      loopback.cut();
      crashed?.engine.crash();
      loopback.receiver = loopback.newReceiver();
      if (crashed !== undefined) {
        let taken: boolean | null = null;
        loopback.receiver.resume(engineDestination(crashed.state), (t) => (taken = t));
        loopback.tasks.run();
        if (taken === false) loopback.discarded.push(crashed.state.stateNumber);
      }
      for (let i = 0; i < 100 && result === undefined; i++) loopback.tick();
      expect(result).toEqual(meta(10));
      loopback.expectReceived(10);
      expect(loopback.states.length - loopback.discarded.length).toBe(1);
    }
  });

  test('starts over with a new snapshot if the log was cut beyond the old one', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    let cut = false;
    loopback.hook = (frame, sent) => {
      if (sent !== 5 || cut) return [frame];
      cut = true;
      loopback.indexMin = 15;
      loopback.tasks.yieldTo(() => loopback.fill(20));
      return 'cut';
    };
    expect(loopback.send()).toEqual(meta(20));
    expect(loopback.discarded).toEqual([2]);
    loopback.expectReceived(20);
  });
});

describe('two snapshots', () => {
  function stream(loopback: Loopback, index: number) {
    const acks: SnapshotAckFrame[] = [];
    const closed: string[] = [];
    const events = loopback.receiver.accept(1n, {
      ack: (frame) => void acks.push(frame),
      close: (reason) => void closed.push(reason),
    });
    const begin: SnapshotBeginFrame = {
      type: 'snapshot-begin',
      snapshotId: BigInt(index),
      format: 1,
      clusterId: 7n,
      feature: 1,
      meta: meta(index),
    };
    return { acks, closed, events, begin };
  }

  test('the newer of two consecutive offers replaces the older', () => {
    const loopback = new Loopback();
    const older = stream(loopback, 10);
    const newer = stream(loopback, 11);
    older.events.begin(older.begin);
    newer.events.begin(newer.begin);
    loopback.tasks.run();
    expect(older.acks.map((a) => a.state)).toEqual(['refused']);
    expect(newer.acks.map((a) => [a.state, a.next])).toEqual([['receiving', 0]]);
  });

  test('the older of two consecutive offers is rejected', () => {
    const loopback = new Loopback();
    const [newer, older] = [stream(loopback, 11), stream(loopback, 10)];
    newer.events.begin(newer.begin);
    older.events.begin(older.begin);
    loopback.tasks.run();
    expect({ newer: newer.acks, older: older.acks }).toMatchObject({
      newer: [{ state: 'receiving' }],
      older: [{ state: 'refused' }],
    });
  });

  test('an offer in the other format does not get the state that was created for the first', () => {
    const loopback = new Loopback();
    const [rows, files] = [stream(loopback, 10), stream(loopback, 11)];
    rows.events.begin(rows.begin);
    files.events.begin({ ...files.begin, format: SnapshotFormat.FILES });
    loopback.tasks.run();
    expect(loopback).toMatchObject({ discarded: [2], states: { length: 2 } });
    expect(files.acks).toMatchObject([{ state: 'receiving' }]);
  });

  test('a second offer on one connection closes it, and leaves no state behind', () => {
    const loopback = new Loopback();
    const twice = stream(loopback, 10);
    twice.events.begin(twice.begin);
    twice.events.begin(twice.begin);
    loopback.tasks.run();
    expect(twice).toMatchObject({ acks: [], closed: ['duplicate begin frame'] });
    expect(loopback.discarded).toEqual([2]);
    loopback.fill(10);
    loopback.send();
    loopback.expectReceived(10);
  });

  test('a newer offer discards the state being written once it is idle', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    let result: SnapshotMeta | null | undefined;
    loopback.sender.send(2n, (m) => (result = m));
    while (loopback.chunks.length < 5) loopback.tasks.runOne();
    const newer = stream(loopback, 11);
    newer.events.begin(newer.begin);
    loopback.tasks.run();
    expect(result).toBeNull();
    expect(loopback.discarded).toEqual([2]);
    expect(newer.acks.map((a) => a.state)).toEqual(['receiving']);
  });

  test('an older offer is rejected while a newer snapshot is arriving', () => {
    const loopback = new Loopback();
    const newer = stream(loopback, 11);
    newer.events.begin(newer.begin);
    loopback.tasks.run();
    const older = stream(loopback, 10);
    older.events.begin(older.begin);
    expect(older.acks.map((a) => [a.state, a.text])).toEqual([
      ['refused', 'a newer snapshot is being received'],
    ]);
    newer.events.closed('gone');
    const other = stream(loopback, 10);
    other.events.begin(other.begin);
    loopback.tasks.run();
    expect(other.acks.map((a) => a.state)).toEqual(['receiving']);
  });

  test('a complete snapshot is acknowledged again, or replaced by a newer one', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.send();
    const same = stream(loopback, 10);
    same.events.begin({ ...same.begin, snapshotId: 77n });
    expect(same.acks.map((a) => a.state)).toEqual(['received']);
    const older = stream(loopback, 9);
    older.events.begin(older.begin);
    expect(older.acks.map((a) => a.state)).toEqual(['refused']);
    const newer = stream(loopback, 11);
    newer.events.begin(newer.begin);
    loopback.tasks.run();
    expect(loopback.discarded).toEqual([2]);
    expect(newer.acks.map((a) => a.state)).toEqual(['receiving']);
  });
});

describe('bounds', () => {
  test('a second transfer to the same member fails immediately', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.sender.send(2n, () => {});
    const results: unknown[] = [];
    loopback.sender.send(2n, (m) => results.push(m));
    expect(results).toEqual([null]);
  });

  test('engine snapshots are limited, and idle ones expire', () => {
    const loopback = new Loopback({ retainedMax: 1, retentionTicks: 4, attemptsMax: 1 });
    loopback.fill(10);
    loopback.hook = (frame) => (frame.type === 'snapshot-chunk' ? 'cut' : [frame]);
    expect(loopback.send()).toBeNull();
    expect(loopback.source.openSnapshots).toBe(1);
    let other: SnapshotMeta | null | undefined;
    loopback.sender.send(3n, (m) => (other = m));
    loopback.tick();
    expect(other).toBeNull();
    expect(loopback.source.openSnapshots).toBe(1);
    for (let i = 0; i < 5; i++) loopback.tick();
    expect([loopback.source.openSnapshots, loopback.sender.retainedCount]).toEqual([0, 0]);
  });

  test('a transfer fails after the maximum number of attempts', () => {
    const loopback = new Loopback({ attemptsMax: 3 });
    loopback.fill(10);
    loopback.hook = () => 'cut';
    expect(loopback.send()).toBeNull();
    expect(loopback.connections).toBe(3);
  });

  test('a partial or untaken state expires', () => {
    const half = new Loopback({ attemptsMax: 1 }, { retentionTicks: 5 });
    half.fill(10);
    half.hook = (frame, sent) => (sent === 6 ? 'cut' : [frame]);
    half.send();
    for (let i = 0; i < 10; i++) half.tick();
    expect(half.discarded).toEqual([2]);
    const whole = new Loopback({}, { retentionTicks: 5 });
    whole.fill(10);
    whole.send();
    for (let i = 0; i < 10; i++) whole.tick();
    expect(whole.discarded).toEqual([2]);
    expect(whole.receiver.take(meta(10))).toBeNull();
  });

  test('closing ends both sides and releases what they hold', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    const results: unknown[] = [];
    loopback.sender.send(2n, (m) => results.push(m));
    while (loopback.chunks.length < 5) loopback.tasks.runOne();
    let released = false;
    loopback.sender.close(() => {
      released = true;
      expect(loopback.source.openSnapshots).toBe(0);
    });
    loopback.receiver.close();
    loopback.tasks.run();
    expect([results, released]).toEqual([[null], true]);
    expect(loopback.discarded).toEqual([2]);
  });

  test('releasing an engine does not wait for snapshots of its replacement', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    // The snapshot's header is still being read.
    loopback.sender.send(2n, () => {});
    let result: SnapshotMeta | null | undefined;
    let openAtRelease: number | null = null;
    // This runs after the first connection has opened, and opens the second before the read ends.
    loopback.tasks.yieldTo(() => {
      expect(loopback.source.openSnapshots).toBe(1);
      loopback.sender.close(() => (openAtRelease = loopback.source.openSnapshots));
      loopback.sender.send(2n, (m) => (result = m));
      loopback.opened();
      expect(loopback.source.openSnapshots).toBe(2);
    });
    while (openAtRelease === null) expect(loopback.tasks.runOne()).toBe(true);
    expect([openAtRelease, result]).toEqual([1, undefined]);
    for (let i = 0; i < 50 && result === undefined; i++) loopback.tick();
    expect([result, loopback.source.openSnapshots]).toEqual([meta(10), 0]);
  });

  test('a retained snapshot of a released engine is not offered again', () => {
    const loopback = new Loopback({ attemptsMax: 1 });
    loopback.fill(10);
    loopback.hook = (frame, sent) => (sent === 4 ? 'cut' : [frame]);
    expect(loopback.send()).toBeNull();
    expect(loopback.sender.retainedCount).toBe(1);
    let released = false;
    loopback.sender.close(() => (released = true));
    expect([released, loopback.sender.retainedCount]).toEqual([true, 0]);
    loopback.fill(12);
    expect(loopback.send()).toEqual(meta(12));
  });

  test('the entries after a snapshot are retained while it is sent', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    expect(loopback.sender.retainedIndex).toBeNull();
    let result: SnapshotMeta | null | undefined;
    const seen = new Set<number | null>();
    loopback.sender.send(2n, (m) => {
      result = m;
      expect(loopback.sender.retainedIndex).toBeNull();
    });
    while (result === undefined) {
      seen.add(loopback.sender.retainedIndex);
      loopback.tasks.runOne();
    }
    expect([...seen]).toEqual([null, 0, 10]);
  });

  test('the entries after a resumable snapshot are retained until it expires', () => {
    const loopback = new Loopback({ attemptsMax: 1, retentionTicks: 5 });
    loopback.fill(10);
    loopback.hook = (frame, sent) => (sent === 4 ? 'cut' : [frame]);
    expect(loopback.send()).toBeNull();
    expect(loopback.sender.retainedIndex).toBe(10);
    for (let i = 0; i < 5; i++) loopback.sender.tick();
    expect(loopback.sender.retainedIndex).toBeNull();
  });
});

describe('disk failures', () => {
  test('in the creation of a state reject the snapshot, but not the next one', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.freshFailure = { code: 'ENOSPC', message: 'no space left' };
    expect(loopback.send()).toBeNull();
    expect(loopback.acks).toMatchObject([{ state: 'refused', text: 'ENOSPC: no space left' }]);
    loopback.freshFailure = null;
    loopback.send();
    loopback.expectReceived(10);
  });

  test('in the receiving engine reject the snapshot and discard the state', () => {
    const loopback = new Loopback();
    loopback.fill(10);
    loopback.hook = (frame) => {
      if (frame.type === 'snapshot-chunk' && frame.number === 3) {
        loopback.states[0]?.engine.fail({ code: 'ENOSPC', message: 'no space left' });
      }
      return [frame];
    };
    expect(loopback.send()).toBeNull();
    expect(loopback.acks.at(-1)).toMatchObject({ state: 'refused', text: 'ENOSPC: no space left' });
    expect(loopback.discarded).toEqual([2]);
  });

  test('in the sending engine end the attempt', () => {
    const loopback = new Loopback({ attemptsMax: 1 });
    loopback.fill(10, 500);
    loopback.hook = (frame) => {
      if (frame.type === 'snapshot-chunk' && frame.number === 3) {
        loopback.source.fail({ code: 'EIO', message: 'i/o error' });
      }
      return [frame];
    };
    expect(loopback.send()).toBeNull();
  });
});
