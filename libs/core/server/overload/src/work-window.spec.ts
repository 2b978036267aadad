import { PERIOD_MS } from './load-meter.js';
import { WorkWindow } from './work-window.js';

// These repeat the window's constants on purpose, so that changing one of those fails a test.
const HOLD_MS = 1_000;
const APPLYING_HOLD_MS = 7_000;

/** Adds abandoned writes to a busy member's window, and returns how long they count. */
function heldMs(
  isApplying: (nowMs: number) => boolean,
  finishesWrite: (nowMs: number) => boolean,
): number {
  const window = new WorkWindow(128, 75, true);
  // The scheduler never removes an abandoned write.
  window.add(1_000);
  for (let nowMs = PERIOD_MS; nowMs <= 2 * APPLYING_HOLD_MS; nowMs += PERIOD_MS) {
    if (finishesWrite(nowMs)) window.observe(10);
    window.endPeriod(nowMs, 1, 0, isApplying(nowMs));
    if (window.inProgress === 0) return nowMs - PERIOD_MS;
  }
  return Infinity;
}

const always = (): boolean => true;
const never = (): boolean => false;

describe('abandoned writes', () => {
  test('count for 7 s at most while the member applies entries but finishes no write', () => {
    expect(heldMs(always, never)).toBe(APPLYING_HOLD_MS);
  });

  test.each([
    ['applies no entries', never, never],
    ['finishes other writes', always, always],
  ])('count for 1 s if the member %s', (_, isApplying, finishesWrite) => {
    expect(heldMs(isApplying, finishesWrite)).toBe(HOLD_MS);
  });

  test.each([
    ['has applied all entries', (nowMs: number) => nowMs <= 3_000, never],
    ['finishes a write', always, (nowMs: number) => nowMs > 3_000],
  ])('stop counting as soon as the member %s', (_, isApplying, finishesWrite) => {
    expect(heldMs(isApplying, finishesWrite)).toBe(3_000);
  });
});
