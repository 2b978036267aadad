import { CapacityWindow } from './capacity-window.js';

test.each([
  [true, 0, 8],
  [true, 0.5, 64],
  [false, 0, 64],
])(
  'if nothing completes, with overload %s and an idle share of %d, the size is %i',
  (isOverloaded, idle, size) => {
    const window = new CapacityWindow(500, 8, 64);
    for (let nowMs = 0; nowMs < 5_000; nowMs += 100) {
      window.add(1, nowMs);
      window.poll(nowMs, idle * nowMs, isOverloaded, true);
    }
    expect(window.size).toBe(size);
  },
);
