import { setImmediate as nextIteration } from 'node:timers/promises';
import { KeyValue, RangeResponse, ResponseHeader } from '@conclave/wire';
import type { ApiCaller } from './api-caller.js';
import { Cancellation } from './cancellation.js';
import { KeySelection } from './key-selection.js';
import { PageReader } from './page-reader.js';
import { plainLimits } from './plain-limits.js';

test.each([
  [1_000, 2],
  [10, 10],
])('of ten pages with %i keys, one event-loop iteration returns %i', async (length, expected) => {
  const kvs = Array.from({ length }, () => KeyValue.create());
  const response = RangeResponse.create({ header: ResponseHeader.create({ revision: 1 }), kvs });
  const caller = {
    cancellation: new Cancellation(),
    login: async () => {},
    call: async () => response,
  };
  const reader = new PageReader(plainLimits(1_024, 60_000));
  let returned = 0;
  const pages = Array.from({ length: 10 }, async () => {
    await reader.read(caller as unknown as ApiCaller, KeySelection.ofPrefix('a'), null, length);
    returned++;
  });
  await nextIteration();
  expect(returned).toBe(expected);
  await Promise.all(pages);
});
