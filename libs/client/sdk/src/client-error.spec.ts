import { Status } from '@conclave/base';
import { QuotaError } from '@conclave/wire';
import { errorFromStatus } from './client-error.js';
import { RECIPE_FAILURES } from './recipes/retry.js';
import { isTransient } from './calls/transient.js';

test.each([
  [`${QuotaError.FULL} for prefix "a/": 1 of 1 keys used`, 'quota-exceeded', false],
  [`${QuotaError.RATE_LIMITED} for prefix "a/"`, 'rate-limited', true],
  [`${QuotaError.RESERVED} for higher-priority prefixes`, 'resource-exhausted', false],
  ['etcdserver: too many requests', 'resource-exhausted', true],
  ['etcdserver: mvcc: database space exceeded', 'resource-exhausted', false],
])('%s has the code %s', (message, code, isRetriedByRecipes) => {
  const status = code === 'quota-exceeded' ? Status.FAILED_PRECONDITION : Status.RESOURCE_EXHAUSTED;
  const error = errorFromStatus(status, message);
  expect(error).toMatchObject({ code, message, outcomeUnknown: false });
  expect(isTransient(error, RECIPE_FAILURES)).toBe(isRetriedByRecipes);
});
