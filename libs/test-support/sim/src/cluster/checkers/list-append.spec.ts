import { encodeUtf8 } from '@conclave/base';
import { putAllUnchanged } from '../workload/requests.js';
import { HistoryBuilder, UNKNOWN, alterRange } from '../testing/history-builder.js';
import { TxnResponse } from '@conclave/wire';
import { checkLists } from './list-append.js';

type Appended = ReturnType<HistoryBuilder['txn']>;

/** A history builder for list appends. */
class Lists extends HistoryBuilder {
  append(client: string, key: string, element: string, also: readonly string[] = []): Appended {
    const kv = this.store.get(key, this.revision);
    const value = kv === null ? element : `${String.fromCharCode(...kv.value)} ${element}`;
    const put = { key, value, modRevision: kv?.modRevision ?? 0 };
    return this.txn(client, putAllUnchanged([put], also));
  }

  findings(): string[] {
    return checkLists(this.operations).map(({ rule, text }) => `${rule}: ${text}`);
  }
}

function three(): Lists {
  const lists = new Lists();
  lists.append('c1', 'a/0', 'x1');
  lists.append('c2', 'a/0', 'y1', ['a/1']);
  lists.append('c1', 'a/1', 'x2', ['a/0']);
  lists.get('c2', 'a/0');
  return lists;
}

test('accepts a serial history of appends and reads', () => {
  const lists = three();
  expect(lists.findings()).toEqual([]);
  // An append whose response was lost may or may not have taken effect.
  lists.append('c1', 'a/0', 'x3').outcome = UNKNOWN;
  expect(lists.findings()).toEqual([]);
  lists.get('c2', 'a/0');
  expect(lists.findings()).toEqual([]);
});

test('reports a read that misses an earlier acknowledged append', () => {
  const lists = three();
  const read = lists.get('c2', 'a/0');
  alterRange(read, ({ kvs }) => {
    for (const kv of kvs) kv.value = encodeUtf8('x1');
  });
  expect(lists.findings()).toEqual([
    expect.stringContaining('dependency cycle between operations'),
  ]);
});

test('reports an acknowledged append that the next append overwrote', () => {
  const lists = three();
  const put = { key: 'a/0', value: 'x1 z1', modRevision: 3 };
  lists.txn('c3', putAllUnchanged([put], []));
  expect(lists.findings()).toEqual([expect.stringContaining('a/0 was seen as x1 z1 and as x1 y1')]);
});

test('reports a duplicate element', () => {
  const lists = three();
  const read = lists.get('c2', 'a/0');
  alterRange(read, ({ kvs }) => {
    for (const kv of kvs) kv.value = encodeUtf8('x1 y1 x1');
  });
  expect(lists.findings()[0]).toContain('a/0 has a duplicate element: x1 y1 x1');
});

test('reports write skew between two transactions', () => {
  const lists = new Lists();
  const first = lists.append('c1', 'a/0', 'x1', ['a/1']);
  const second = lists.append('c2', 'a/1', 'y1', ['a/0']);
  // They overlap, so either order is valid. The second one observed the first.
  first.ret = second.ret + 1;
  second.call = first.call + 0.5;
  expect(lists.findings()).toEqual([]);
  if (second.outcome.type !== 'ok') throw new Error('expected a successful operation');
  const response = TxnResponse.decode(second.outcome.response);
  const read = response.responses[0]?.response;
  if (read?.$case !== 'responseRange') throw new Error('expected a range response');
  read.responseRange.kvs.length = 0;
  second.outcome = { type: 'ok', response: TxnResponse.encode(response) };
  expect(lists.findings()).toEqual([
    expect.stringContaining('dependency cycle between operations'),
  ]);
});
