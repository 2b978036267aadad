import { Inflights } from './inflights.js';
import { Progress } from './progress.js';

function peer(match: number, next: number, window = new Inflights(3, 1000)): Progress {
  const progress = new Progress(2, next, false, window);
  progress.match = match;
  return progress;
}

describe('the in-flight window', () => {
  test('is full by messages or by bytes, and freed up to an index', () => {
    const window = new Inflights(3, 100);
    window.add(1, 10);
    window.add(5, 10);
    expect(window.full).toBe(false);
    window.add(9, 10);
    expect(window.full).toBe(true);
    window.freeTo(5);
    expect(window.count).toBe(1);
    window.add(10, 500);
    expect(window.full).toBe(true);
    window.freeTo(10);
    expect([window.count, window.full]).toEqual([0, false]);
  });

  test('wraps around its ring buffer', () => {
    const window = new Inflights(10, 1e9);
    for (let i = 1; i < 500; i++) {
      if (window.full) window.freeTo(i - 7);
      window.add(i, 1);
      expect(window.count).toBeLessThanOrEqual(10);
    }
  });
});

describe('progress', () => {
  test('pauses after one probe and resumes on a response', () => {
    const p = peer(0, 5);
    p.sent(7, 3, 30);
    expect([p.isPaused, p.next]).toEqual([true, 5]);
    expect(p.reject(4, 2)).toBe(true);
    expect([p.isPaused, p.next]).toEqual([false, 3]);
  });

  test('ignores a rejection of an earlier probe or of an acknowledged index', () => {
    const p = peer(3, 6);
    expect(p.reject(2, 1)).toBe(false);
    p.becomeReplicate();
    p.sent(8, 5, 50);
    expect(p.reject(3, 1)).toBe(false);
    expect(p.reject(7, 5)).toBe(true);
    expect([p.state, p.next]).toEqual(['probe', 4]);
  });

  test('keeps next above match for any hint', () => {
    const p = peer(3, 9);
    expect(p.reject(8, 0)).toBe(true);
    expect(p.next).toBe(4);
  });

  test.each([
    ['reset', (p: Progress) => p.reset(9), 9, 0, false, 0],
    ['becomeProbe', (p: Progress) => p.becomeProbe(), 4, 3, true, 6],
    ['becomeReplicate', (p: Progress) => p.becomeReplicate(), 4, 3, true, 6],
    ['becomeSnapshot', (p: Progress) => p.becomeSnapshot(), 8, 3, true, 6],
  ])('%s clears the per-state fields', (_name, act, next, match, active, ack) => {
    const p = peer(3, 8);
    p.recentActive = true;
    p.readAck = 6;
    Object.assign(p, { paused: true, snapshotTick: 5, reading: 4, readIndex: 7, sentCommit: 2 });
    p.inflights.add(7, 1);
    act(p);
    expect([p.next, p.match, p.recentActive, p.readAck]).toEqual([next, match, active, ack]);
    expect([p.paused, p.snapshotTick, p.pendingReadId, p.readIndex]).toEqual([false, 0, 0, -1]);
    expect([p.sentCommit, p.inflights.count, p.snapshot]).toEqual([0, 0, null]);
  });

  test('probes after the announced snapshot or the match index, whichever is higher', () => {
    const confState = {
      voters: [],
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    };
    for (const [index, next] of [
      [9, 10],
      [2, 4],
    ] as const) {
      const p = peer(3, 8);
      p.becomeSnapshot();
      p.snapshot = { index, term: 1, confState };
      p.becomeProbe();
      expect(p.next).toBe(next);
    }
  });

  test('advances match and next on an acknowledgement, and ignores a stale one', () => {
    const p = peer(3, 6);
    p.paused = true;
    expect([p.acknowledge(3), p.match, p.next, p.paused]).toEqual([false, 3, 6, true]);
    expect([p.acknowledge(4), p.match, p.next, p.paused]).toEqual([true, 4, 6, false]);
    expect([p.acknowledge(5), p.next]).toEqual([true, 6]);
    expect([p.acknowledge(6), p.next]).toEqual([true, 7]);
    expect([p.acknowledge(9), p.match, p.next]).toEqual([true, 9, 10]);
  });

  test('advances next and the window only for a non-empty append', () => {
    const p = peer(3, 4);
    p.becomeReplicate();
    p.sent(3, 0, 0);
    expect([p.next, p.inflights.count, p.paused]).toEqual([4, 0, false]);
    p.sent(4, 1, 10);
    expect([p.next, p.inflights.count, p.paused]).toEqual([5, 1, false]);
    p.sent(9, 5, 990);
    expect([p.next, p.inflights.count, p.paused]).toEqual([10, 2, true]);
  });

  test('moves next back to the hint, by at least one, and resumes probing', () => {
    for (const [hint, next] of [
      [9, 7],
      [7, 7],
      [6, 7],
      [5, 6],
      [3, 4],
      [1, 4],
    ] as const) {
      const p = peer(3, 8);
      Object.assign(p, { paused: true, reading: 4 });
      expect([p.reject(7, hint), p.next, p.paused, p.pendingReadId]).toEqual([
        true,
        next,
        false,
        0,
      ]);
    }
    const p = peer(3, 8);
    p.becomeSnapshot();
    expect([p.reject(7, 5), p.state]).toEqual([false, 'snapshot']);
  });

  test('clears the window when it leaves the replicate state', () => {
    const p = peer(3, 4);
    p.becomeReplicate();
    for (const last of [4, 5, 6]) p.sent(last, 1, 1);
    expect(p.isPaused).toBe(true);
    p.becomeProbe();
    expect([p.isPaused, p.inflights.count, p.next]).toEqual([false, 0, 4]);
    p.becomeSnapshot();
    expect(p.isPaused).toBe(true);
  });
});
