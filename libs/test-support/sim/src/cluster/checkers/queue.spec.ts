import { Status, encodeUtf8 } from '@conclave/base';
import { V2Request, V2Response } from '@conclave/wire';
import type { Operation, Outcome } from './history.js';
import { checkQueue } from './queue.js';

function append(
  id: number,
  val: string,
  at: number | 'refused' | 'unknown',
  call = id * 10,
): Operation {
  const event = encodeUtf8(
    `{"action":"create","node":{"modifiedIndex":${at},"createdIndex":${at}}}`,
  );
  const outcome: Outcome =
    typeof at === 'number'
      ? { type: 'ok', response: V2Response.encode(V2Response.create({ etcdIndex: at, event })) }
      : { type: at, code: Status.UNAVAILABLE, message: '' };
  const request = V2Request.encode(V2Request.create({ method: 'POST', path: '/q', val }));
  return {
    id,
    client: 'v',
    serverProcess: '',
    method: 'POST',
    request,
    call,
    ret: call + 5,
    outcome,
  };
}

const ITEMS = [4, 5, 6].map((index) => ({ index, value: `v${index}` }));
const HISTORY = [append(1, 'v4', 4), append(2, 'v5', 'unknown'), append(3, 'v6', 6)];
const observation = (indexes: number[]) => ({ client: 'w', from: 4, to: 6, indexes });

function rules(...given: Parameters<typeof checkQueue>): string[] {
  return checkQueue(...given).map(({ rule }) => rule);
}

test('accepts a correct queue whether or not an unknown append took effect', () => {
  expect(rules(HISTORY, ITEMS, [observation([4, 5, 6])])).toEqual([]);
  expect(rules([...HISTORY, append(4, 'lost', 'unknown')], ITEMS, [])).toEqual([]);
});

test.each([
  ['a duplicate value', HISTORY, [...ITEMS, { index: 7, value: 'v5' }], [], 'I24'],
  ['a lost acknowledged value', HISTORY, ITEMS.slice(0, 2), [], 'I24'],
  ['a refused value', [append(1, 'v4', 'refused')], ITEMS, [], 'I24'],
  [
    'a later value before an earlier one',
    [append(1, 'v6', 6), append(2, 'v4', 4)],
    ITEMS,
    [],
    'C6',
  ],
  ['a missed event', HISTORY, ITEMS, [observation([4, 6])], 'I17'],
  ['a duplicate event', HISTORY, ITEMS, [observation([4, 5, 5, 6])], 'I17'],
])('reports %s', (_name, operations, items, observations, rule) => {
  expect(rules(operations, items, observations)).toEqual([rule]);
});
