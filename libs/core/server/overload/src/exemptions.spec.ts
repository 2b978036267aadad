import { KvService, LeaseService, LockService } from '@conclave/wire';
import { httpExemption, requestTypeOf } from './exemptions.js';

test.each([
  ['POST', '/api/renew/a', 'request'],
  ['POST', '/api/locks/a?id=1', 'request'],
  ['PUT', '/api/locks/a?id=1', 'none'],
  ['POST', 'http://proxy:80/api/renew?key=a', 'request'],
  ['POST', '/v3/lease/keepalive', 'request'],
  ['PUT', '/v2/keys/a', 'request'],
  ['GET', '/readyz?verbose', 'request'],
  ['GET', '/api/events?prefix=a', 'calls'],
  ['GET', '/v2/keys/a', 'none'],
  ['GET', '/api/keys/health', 'none'],
])('%s %s has the exemption "%s"', (method, url, exemption) => {
  expect(httpExemption(method, url)).toBe(exemption);
});

test('renewals, locks and urgent reads are not queued', () => {
  expect(requestTypeOf(KvService.put.path, true)).toBe('write');
  expect(requestTypeOf(KvService.range.path, true)).toBeNull();
  expect(requestTypeOf(LeaseService.leaseKeepAlive.path, false)).toBeNull();
  expect(requestTypeOf(LockService.lock.path, false)).toBeNull();
});
