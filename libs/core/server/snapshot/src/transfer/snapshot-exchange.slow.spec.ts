import { encodeUtf8, type EngineOp, NO_PROBE, Random } from '@conclave/base';
import { MemoryDataDirectory, type MemoryEngine, TaskQueue } from '@conclave/testkit';
import type { SnapshotMeta } from '@conclave/wire';
import { meta, readHead } from '../testing/header.js';
import {
  NO_THROTTLE,
  type OutgoingEvents,
  type OutgoingStream,
  SnapshotFormat,
  type Throttle,
} from '../types.js';
import { SnapshotExchange } from './snapshot-exchange.js';

/** A sending and a receiving member with in-memory data directories. */
class MemberPair {
  readonly tasks = new TaskQueue();
  readonly random = new Random(Number(process.env['SEED'] ?? 5));
  readonly from = this.#directory();
  readonly to = this.#directory();
  applied = 0;
  readonly sender = this.#exchange(this.from);
  receiver = this.#exchange(this.to);
  /** The connection breaks before the frame with this number. */
  cutAt = Number.POSITIVE_INFINITY;
  /** Breaks the last connection. */
  cut: () => void = () => {};
  throttle: Throttle = NO_THROTTLE;
  /** The formats that were offered, and the numbers of the chunks that were sent. */
  readonly formats: number[] = [];
  readonly chunks: number[] = [];
  #sent = 0;

  constructor(hasHardLinks: boolean) {
    this.from.hasHardLinks = hasHardLinks;
  }

  /** The sender's unreleased engine snapshots and checkpoints. */
  get held(): number {
    return (this.from.engine(1) as MemoryEngine).openSnapshots + this.from.checkpoints;
  }

  #directory(): MemoryDataDirectory {
    const directory = new MemoryDataDirectory(this.tasks, { stateNumber: 1, firstSegment: 1 });
    directory.openState(1, () => {});
    this.tasks.run();
    return directory;
  }

  #exchange(directory: MemoryDataDirectory): SnapshotExchange {
    return new SnapshotExchange(
      {
        sender: {
          clusterId: 7n,
          chunkBytes: 200,
          fileBlockBytes: 200,
          retainedMax: 2,
          retentionTicks: 20,
          silenceTicksMax: 10,
          attemptsMax: 1,
          retryTicks: 1,
        },
        receiver: {
          clusterId: 7n,
          feature: 1,
          rowBytesMax: 10_000,
          creditChunks: 3,
          flushBytes: 500,
          retentionTicks: 50,
        },
      },
      {
        directory,
        engine: () => directory.engine(directory.current.stateNumber) as MemoryEngine,
        appliedIndex: () => this.applied,
        cutIndex: () => 0,
        open: (_to, events) => this.#connect(events),
        readHead,
        throttle: (bytes, resume) => this.throttle(bytes, resume),
        random: this.random,
        probe: NO_PROBE,
      },
    );
  }

  #connect(events: OutgoingEvents): OutgoingStream {
    let open = true;
    const later = (task: () => void): void => this.tasks.yieldTo(() => void (open && task()));
    const end = (reason: string): void => {
      if (!open) return;
      open = false;
      this.tasks.yieldTo(() => {
        incoming.closed(reason);
        events.closed(reason);
      });
    };
    const incoming = this.receiver.accept(1n, {
      ack: (frame) => later(() => events.ack(frame)),
      close: end,
    });
    this.cut = () => end('cut');
    later(() => events.opened());
    return {
      send: (frame) => {
        if (frame.type === 'snapshot-begin') this.formats.push(frame.format);
        if (frame.type === 'snapshot-chunk') this.chunks.push(frame.number);
        if (++this.#sent === this.cutAt) end('cut');
        later(() => {
          if (frame.type === 'snapshot-begin') incoming.begin(frame);
          else if (frame.type === 'snapshot-chunk') incoming.chunk(frame);
          else incoming.end(frame);
        });
        return true;
      },
      close: end,
    };
  }

  fill(index: number): void {
    const engine = this.from.engine(1) as MemoryEngine;
    const ops: EngineOp[] = [
      { type: 'put', key: encodeUtf8('Mhead'), value: encodeUtf8(`${index} 1`) },
    ];
    for (let i = 0; i < 60; i++) {
      ops.push({
        type: 'put',
        key: encodeUtf8(`v${i}`),
        value: new Uint8Array(30).fill(i + index),
      });
    }
    engine.write(ops, () => {});
    this.tasks.run();
  }

  /** Sends a snapshot, and returns when the transfer ends. */
  send(): SnapshotMeta | null {
    let result: SnapshotMeta | null = null;
    this.sender.send(2n, (meta) => (result = meta));
    this.tasks.run();
    return result;
  }

  /** Expects the receiver to have exactly one new, durable state with the sender's rows. */
  expectReceived(index: number): void {
    const stateNumber = this.receiver.take(meta(index))?.stateNumber ?? 0;
    expect([this.to.numbers, this.held]).toEqual([[1, stateNumber], 0]);
    expect(text(this.to.engine(stateNumber)?.copy())).toBe(text(this.from.engine(1)));
  }

  /** Crashes and restarts the receiver. */
  restart(): void {
    this.to.crash(this.random);
    this.to.openState(this.to.current.stateNumber, () => {});
    this.tasks.run();
    this.receiver = this.#exchange(this.to);
  }

  resume(): void {
    let done = false;
    this.receiver.resume(() => (done = true));
    this.tasks.run();
    expect(done).toBe(true);
  }
}

function text(engine: MemoryEngine | null | undefined): string | undefined {
  return engine
    ?.dump()
    .map(({ key, value }) => `${key.join()}=${value.join()}`)
    .join('\n');
}

describe.each([
  ['rows', false],
  ['files', true],
])('an exchange of %s', (_format, hasHardLinks) => {
  test('numbers states consecutively, and removes those that are not taken', () => {
    const pair = new MemberPair(hasHardLinks);
    for (const index of [10, 20, 30]) {
      pair.fill(index);
      expect(pair.send()).toEqual(meta(index));
    }
    expect(pair.to.numbers).toEqual([1, 4]);
    const state = pair.receiver.take(meta(30));
    expect(state?.stateNumber).toBe(4);
    expect(pair.to.isOpen(4)).toBe(true);
  });

  test('resumes a partial state in the same directory after a restart', () => {
    const pair = new MemberPair(hasHardLinks);
    pair.fill(10);
    pair.cutAt = 9;
    expect(pair.send()).toBeNull();
    pair.restart();
    expect(pair.to.halfReceived).toBe(2);
    pair.resume();
    pair.cutAt = Number.POSITIVE_INFINITY;
    expect(pair.send()).toEqual(meta(10));
    expect([pair.receiver.take(meta(10))?.stateNumber, pair.to.numbers]).toEqual([2, [1, 2]]);
  });

  test('removes an obsolete partial state and does not reuse its number', () => {
    const pair = new MemberPair(hasHardLinks);
    pair.fill(10);
    pair.cutAt = 9;
    pair.send();
    pair.applied = 15;
    pair.restart();
    pair.resume();
    expect(pair.to.numbers).toEqual([1]);
    pair.cutAt = Number.POSITIVE_INFINITY;
    pair.fill(20);
    // The retained snapshot is rejected and dropped, so the next attempt takes a new one.
    expect(pair.send()).toBeNull();
    expect(pair.send()).toEqual(meta(20));
    expect(pair.to.numbers).toEqual([1, 3]);
  });

  test('removes a partial state that cannot be opened, and still starts', () => {
    const pair = new MemberPair(hasHardLinks);
    pair.fill(10);
    pair.cutAt = 9;
    pair.send();
    pair.restart();
    const failure = { code: 'corrupt', message: 'no such table' };
    pair.to.openState = (_n, done) => done(failure, null);
    pair.to.openIncoming = (_n, done) => done(failure, null);
    pair.resume();
    expect(pair.to.numbers).toEqual([1]);
  });

  test('receives a different snapshot into a new state', () => {
    const pair = new MemberPair(hasHardLinks);
    pair.fill(10);
    pair.cutAt = 9;
    pair.send();
    pair.restart();
    pair.resume();
    pair.sender.release(() => {});
    pair.fill(20);
    pair.cutAt = Number.POSITIVE_INFINITY;
    expect(pair.send()).toEqual(meta(20));
    expect(pair.to.numbers).toEqual([1, 3]);
  });

  test('closes and retains a partial state at shutdown, and waits for reads', () => {
    const pair = new MemberPair(hasHardLinks);
    pair.fill(10);
    pair.sender.send(2n, () => {});
    for (let i = 0; i < 40; i++) pair.tasks.runOne();
    expect(pair.to.isOpen(2)).toBe(true);
    let closed = 0;
    pair.receiver.close(() => closed++);
    pair.sender.close(() => {
      closed++;
      expect(pair.held).toBe(0);
    });
    pair.tasks.run();
    expect([closed, pair.to.isOpen(2), pair.to.numbers]).toEqual([2, false, [1, 2]]);
  });

  test('resumes after the receiver loses power at any step, and delivers the same rows', () => {
    let resumed = 0;
    for (let steps = 1; ; steps++) {
      const pair = new MemberPair(hasHardLinks);
      pair.fill(10);
      let isDone = false;
      pair.sender.send(2n, () => (isDone = true));
      for (let i = 0; i < steps; i++) pair.tasks.runOne();
      if (isDone) break;
      pair.cut();
      pair.restart();
      pair.resume();
      pair.chunks.length = 0;
      expect([steps, pair.send()]).toEqual([steps, meta(10)]);
      if (pair.chunks[0] !== 0) resumed++;
      pair.expectReceived(10);
    }
    expect(resumed).toBeGreaterThan(20);
  });

  test('resumes after the connection breaks at any frame', () => {
    for (let cutAt = 1; cutAt <= 13; cutAt++) {
      const pair = new MemberPair(hasHardLinks);
      pair.fill(10);
      pair.cutAt = cutAt;
      expect([pair.send(), pair.held]).toEqual([null, 1]);
      pair.chunks.length = 0;
      expect(pair.send()).toEqual(meta(10));
      // At most the chunks within the credit are sent again.
      expect(pair.chunks[0]).toBeGreaterThanOrEqual(cutAt - 5);
      pair.expectReceived(10);
    }
  });

  test('an urgent transfer bypasses the throttle', () => {
    const pair = new MemberPair(hasHardLinks);
    pair.fill(10);
    pair.throttle = () => {};
    pair.sender.setUrgent(true);
    expect(pair.send()).toEqual(meta(10));
  });
});

test.each([
  [true, SnapshotFormat.FILES],
  [false, SnapshotFormat.ROWS],
])('with hard links: %s, the format is %i', (hasHardLinks, format) => {
  const pair = new MemberPair(hasHardLinks);
  pair.fill(10);
  expect({ sent: pair.send(), formats: pair.formats }).toEqual({
    sent: meta(10),
    formats: [format],
  });
  pair.expectReceived(10);
});

describe('partially received files', () => {
  function interrupted(): { pair: MemberPair; files: ReturnType<MemoryDataDirectory['incoming']> } {
    const pair = new MemberPair(true);
    pair.fill(10);
    pair.cutAt = 9;
    pair.send();
    return { pair, files: pair.to.incoming(2) };
  }

  test('are rejected if they changed on disk, and then sent again', () => {
    const { pair, files } = interrupted();
    files?.contents.get('0.sst')?.fill(0xff, 20, 21);
    pair.restart();
    pair.resume();
    expect([pair.send(), pair.to.numbers]).toEqual([null, [1]]);
    expect(pair.send()).toEqual(meta(10));
    pair.expectReceived(10);
  });

  test('are removed at the next start if their progress record is corrupt', () => {
    const { pair, files } = interrupted();
    files?.progress?.fill(0xff, -6, -5);
    pair.restart();
    pair.resume();
    expect(pair.to.numbers).toEqual([1]);
  });
});
