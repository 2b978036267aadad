import { encodeUtf8 } from '@conclave/base';
import { KeyValue, MemberRemoveRequest, PutRequest } from '@conclave/wire';
import { Method, putRequest } from '../workload/requests.js';
import type { Commit, Operation } from './history.js';
import { EffectLog, checkUnknownOutcomes } from './unknown-outcomes.js';

const timedOut = (method: string, request: Uint8Array, reportedAt?: number): Operation => ({
  id: 1,
  client: 'c1',
  serverProcess: 'm1 1',
  method,
  request,
  call: 1,
  ret: Number.POSITIVE_INFINITY,
  outcome: { type: 'unknown', code: 14, message: 'etcdserver: request timed out' },
  ...(reportedAt === undefined ? {} : { reportedAt }),
});

const kv = KeyValue.create({ key: encodeUtf8('k'), value: encodeUtf8('v'), modRevision: 5 });
const COMMITS: Commit[] = [
  { revision: 5, events: [{ type: 'put', key: 'k', kv }], isInternal: false },
];
const put = PutRequest.encode(putRequest('k', 'v'));
const remove = MemberRemoveRequest.encode({ ID: 3n });

test('reports an unknown outcome from a member that had applied the write or removal', () => {
  const effects = new EffectLog();
  effects.revision('m1 1', 5, 10);
  effects.removal('m1 1', 3n, 10);
  const countFindings = (...operations: Operation[]): number =>
    checkUnknownOutcomes(operations, COMMITS, effects).length;
  expect(countFindings(timedOut(Method.PUT, put, 11))).toBe(1);
  expect(countFindings(timedOut(Method.MEMBER_REMOVE, remove, 11))).toBe(1);
  expect(
    countFindings(timedOut(Method.PUT, put, 9), timedOut(Method.MEMBER_REMOVE, remove, 9)),
  ).toBe(0);
  const again = timedOut(Method.MEMBER_REMOVE, remove);
  expect(countFindings(timedOut(Method.MEMBER_REMOVE, remove, 11), again)).toBe(0);
  // The connection broke, or the request went to another process.
  expect(
    countFindings(timedOut(Method.PUT, put), {
      ...timedOut(Method.PUT, put, 11),
      serverProcess: 'm2 1',
    }),
  ).toBe(0);
});
