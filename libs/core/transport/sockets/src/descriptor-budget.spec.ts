import { DescriptorBudget } from './descriptor-budget.js';

/** Accepts connections until one is refused, and returns the number of open files. */
function fill(max: number, isForPeers: boolean, own = 40): number {
  let sockets = 0;
  const descriptors = new DescriptorBudget({ max, open: () => own + sockets }, isForPeers);
  while (sockets < 10_000 && descriptors.allows(sockets, 0)) sockets++;
  return own + sockets;
}

test('reserves 150 descriptors from clients and 75 from peers', () => {
  for (const own of [40, 200]) {
    expect(512 - fill(512, false, own)).toBeGreaterThanOrEqual(150);
    expect(512 - fill(512, false, own)).toBeLessThan(170);
    expect(512 - fill(512, true, own)).toBeGreaterThanOrEqual(75);
    expect(512 - fill(512, true, own)).toBeLessThan(95);
  }
});

test('recounts after connections close or files are opened', () => {
  let open = 500;
  const descriptors = new DescriptorBudget({ max: 512, open: () => open }, false);
  expect(descriptors.allows(300, 0)).toBe(false);
  expect(descriptors.warning()).toContain('500 of 512 file descriptors');
  open = 300;
  expect(descriptors.allows(200, 1000)).toBe(true);
  open = 400;
  expect(descriptors.allows(200, 2000)).toBe(false);
});

test('does not count files if there are few connections or the limit is unknown', () => {
  const open = jest.fn(() => 1_000_000);
  expect(new DescriptorBudget({ max: 1024, open }, false).allows(255, 0)).toBe(true);
  expect(new DescriptorBudget({ max: 0, open }, false).allows(100_000, 0)).toBe(true);
  expect(open).not.toHaveBeenCalled();
});

test('counts files only a few times while a million connections are accepted or refused', () => {
  let sockets = 0;
  const open = jest.fn(() => 40 + sockets);
  const descriptors = new DescriptorBudget({ max: 500_000, open }, false);
  for (let i = 0; i < 1_000_000; i++) if (descriptors.allows(sockets, 0)) sockets++;
  expect(sockets).toBe(500_000 - 150 - 40);
  expect(open.mock.calls.length).toBeLessThan(60);
});
