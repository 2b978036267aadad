import { requestTimeoutMs } from './request-timeout.js';

test("a request has etcd's timeout of 5 seconds and two election timeouts", () => {
  expect(requestTimeoutMs(1_000)).toBe(7_000);
});
