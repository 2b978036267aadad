import { type ResourceUsage, checkBounds } from './bounds.js';

const QUEUE: ResourceUsage = {
  owner: 'm1',
  resource: 'bytes for a watcher',
  amount: 300,
  max: 300,
};

test('accepts usage up to the bound and reports usage above it (I25)', () => {
  expect(checkBounds([QUEUE, { ...QUEUE, amount: 0 }])).toEqual([]);
  const text = 'm1 holds 301 bytes for a watcher, 300 are allowed';
  expect(checkBounds([QUEUE, { ...QUEUE, amount: 301 }])).toEqual([{ rule: 'I25', text }]);
});
