import { announcePart, onLargeAllocation } from './large-allocations.js';

afterEach(() => onLargeAllocation(null));

test.each([
  [512, 16],
  [16, 8],
])('8 MiB in parts of %i KiB are announced %i times', (kib, times) => {
  const listener = jest.fn();
  onLargeAllocation(listener);
  for (let total = 0; total < 8_192; total += kib) announcePart(kib * 1024);
  expect(listener).toHaveBeenCalledTimes(times);
});
