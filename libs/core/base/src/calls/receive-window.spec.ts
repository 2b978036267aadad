import { ReceiveWindow, WindowBudget } from './receive-window.js';

const KIB = 1024;
const MIB = 1024 * KIB;
const INITIAL = 256 * KIB;
const FRAME = 16 * KIB;

/** A sender that always has data, behind a link with this round trip and bandwidth. */
class Transfer {
  nowMs = 0;
  readonly budget = new WindowBudget(() => this.nowMs);
  window = new ReceiveWindow(INITIAL, this.budget);
  largestBytes = INITIAL;
  jitterMs = 0;
  readonly #roundTripMs: number;
  /** For each frame that has credit, the earliest time at which it can arrive. */
  #frames: number[] = Array.from({ length: INITIAL / FRAME }, () => 0);

  constructor(roundTripMs: number) {
    this.#roundTripMs = roundTripMs;
  }

  nextCall(): void {
    this.window = new ReceiveWindow(INITIAL, this.budget);
    this.#frames = Array.from({ length: INITIAL / FRAME }, () => 0);
  }

  /** Returns the time that it took. */
  receive(bytes: number, megabytesPerSecond: number): number {
    const startMs = this.nowMs;
    for (let at = 0; at < bytes; at += FRAME) {
      const frameMs = FRAME / megabytesPerSecond / 1_000;
      this.nowMs = Math.max(this.nowMs + frameMs, this.#frames.shift() as number);
      if (!this.window.take(FRAME)) throw new Error('the credit was exceeded');
      const credit = this.window.refill();
      if (credit < 0) throw new Error('credit was revoked');
      for (let n = 0; n < credit / FRAME; n++)
        this.#frames.push(this.nowMs + this.#roundTripMs + this.jitterMs);
      this.largestBytes = Math.max(this.largestBytes, this.#frames.length * FRAME);
    }
    return this.nowMs - startMs;
  }
}

test('a distant sender needs 9 round trips for 20 MiB instead of 80, within the budget', () => {
  const transfer = new Transfer(150);
  expect(transfer.receive(20 * MIB, 100) / 150).toBeLessThan(9);
  transfer.receive(100 * MIB, 100);
  expect([transfer.largestBytes, transfer.budget.spareBytes]).toEqual([INITIAL + 8 * MIB, 8 * MIB]);
  transfer.window.close();
  transfer.window.close();
  expect(transfer.budget.spareBytes).toBe(16 * MIB);
});

test('keeps growing if later rounds are somewhat slower than the first', () => {
  const transfer = new Transfer(150);
  transfer.receive(2 * INITIAL, 100);
  transfer.jitterMs = 60;
  expect(transfer.receive(20 * MIB, 100) / 210).toBeLessThan(14);
});

test('a long round trip is not taken for a queue', () => {
  const [unknown, known] = [new Transfer(300), new Transfer(300)];
  for (const ms of [-1, 300, 900]) known.budget.pinged(ms);
  expect(known.budget.queuedMs(350)).toBe(50);
  expect(known.receive(20 * MIB, 100) / 300).toBeLessThan(9);
  expect(unknown.receive(20 * MIB, 100) / 300).toBeGreaterThan(10);
});

test('the next call starts with the window that the last one reached', () => {
  const transfer = new Transfer(150);
  transfer.receive(20 * MIB, 100);
  transfer.window.close();
  transfer.nextCall();
  expect(transfer.receive(20 * MIB, 100) / 150).toBeLessThan(4);
});

test('a call that stays open leaves half of the budget to the others', () => {
  const transfer = new Transfer(150);
  const spare = [1, 2, 3].map(() => {
    transfer.nextCall();
    transfer.receive(40 * MIB, 100);
    return transfer.budget.spareBytes / MIB;
  });
  expect(spare).toEqual([8, 4, 2]);
});

test.each([
  ['a near sender', 0.2, 500, INITIAL],
  ['a slow link', 20, 1, 2 * INITIAL],
  ['a slow and distant link', 150, 5, 8 * INITIAL],
  ['a slow sender', 150, 0.01, INITIAL],
])('the window for %s stays small', (_name, roundTripMs, speed, bytes) => {
  const transfer = new Transfer(roundTripMs);
  transfer.receive(20 * MIB, speed);
  expect(transfer.largestBytes).toBe(bytes);
});

test('returns its growth when the transfer slows down', () => {
  const transfer = new Transfer(150);
  transfer.receive(20 * MIB, 100);
  transfer.receive(100 * MIB, 0.1);
  expect(transfer.budget.spareBytes).toBe(16 * MIB);
});

test('without a budget, grants what was used, and rejects more than the credit', () => {
  const window = new ReceiveWindow(100);
  expect([window.take(24), window.refill(), window.take(1), window.refill()]).toEqual([
    true,
    0,
    true,
    25,
  ]);
  window.widen(10);
  expect([window.take(110), window.take(1)]).toEqual([true, false]);
});
