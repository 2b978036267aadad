import { countGateways } from './gateway-count.js';

test('a gateway with two links counts once', () => {
  const count = (...ids: bigint[]) => countGateways(ids.map((instance) => ({ instance })));
  expect([count(), count(1n, 2n, 1n)]).toEqual([0, 2]);
});
