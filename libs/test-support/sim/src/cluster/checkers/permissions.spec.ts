import { Method, getRequest, putRequest } from '../workload/requests.js';
import { PutRequest, RangeRequest } from '@conclave/wire';
import type { Operation, Outcome } from './history.js';
import { PERMISSION_DENIED, type GuestPermissions, checkPermissions } from './permissions.js';

const none = new Set<string>();
const some = new Set(['s/0']);
/** Access is allowed only from stamp 10 to 20, between revisions 5 and 7. */
const LOG: readonly GuestPermissions[] = [
  { at: 0, revision: 1, read: none, write: none },
  { at: 10, revision: 5, read: some, write: some },
  { at: 20, revision: 7, read: none, write: none },
];
const OK: Outcome = { type: 'ok', response: new Uint8Array(0) };
const DENIED: Outcome = { type: 'refused', code: 7, message: PERMISSION_DENIED };

function countFindings(outcome: Outcome, call: number, ret: number, key = 's/0'): number {
  const base = { id: 1, client: 'guest', call, ret, outcome };
  const operations: Operation[] = [
    { ...base, method: Method.RANGE, request: RangeRequest.encode(getRequest(key)) },
    { ...base, method: Method.PUT, request: PutRequest.encode(putRequest(key, '')) },
  ];
  return checkPermissions(LOG, operations, []).length;
}

test('accepts either outcome if the permission changed during the call', () => {
  for (const outcome of [OK, DENIED]) {
    expect(countFindings(outcome, 5, 15)).toBe(0);
    expect(countFindings(outcome, 15, 25)).toBe(0);
    expect(countFindings(outcome, 5, 25)).toBe(0);
  }
});

test('reports success without the permission and denial with it', () => {
  expect(countFindings(OK, 5, 9)).toBe(2);
  expect(countFindings(OK, 21, 25)).toBe(2);
  expect(countFindings(OK, 11, 19, 's/1')).toBe(2);
  expect(countFindings(DENIED, 11, 19)).toBe(2);
  expect(countFindings(DENIED, 5, 9)).toBe(0);
});

test.each([
  ['that happened while the permission was held', 6, 25, 0],
  ['from before the grant, delivered while the permission is held', 3, 15, 0],
  ['delivered before the grant', 3, 9, 1],
  ['that happened after the revocation', 8, 25, 1],
])('checks an event %s', (_when, revision, at, count) => {
  expect(checkPermissions(LOG, [], [{ key: 's/0', revision, at }])).toHaveLength(count);
});
