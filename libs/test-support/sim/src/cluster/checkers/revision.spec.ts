import { encodeUtf8 } from '@conclave/base';
import { casByRevision, casByValue } from '../workload/requests.js';
import { HistoryBuilder, REFUSED, UNKNOWN, alterRange } from '../testing/history-builder.js';
import { checkRevisions } from './revision.js';

function rules(builder: HistoryBuilder): string[] {
  return [...new Set(checkRevisions(builder).map((finding) => finding.rule))];
}

/** A serial history of two clients, with revisions 2 to 6. */
function history(): HistoryBuilder {
  const builder = new HistoryBuilder();
  builder.put('c1', 'a', '1');
  builder.get('c2', 'a');
  builder.put('c2', 'b', '2');
  builder.txn('c1', casByValue('a', '1', '3'));
  builder.txn('c2', casByRevision('b', 99, '4'));
  builder.delete('c1', 'b');
  builder.delete('c1', 'b');
  builder.get('c2', 'b');
  builder.put('c2', 'b', '5');
  builder.get('c1', 'b', { serializable: true });
  return builder;
}

test('accepts a correct history', () => {
  expect(checkRevisions(history())).toEqual([]);
});

test('accepts a write with an unknown outcome whether or not it took effect', () => {
  const builder = history();
  const op = builder.put('c1', 'c', '6');
  op.outcome = UNKNOWN;
  op.ret = Number.POSITIVE_INFINITY;
  expect(checkRevisions(builder)).toEqual([]);
  builder.commits.pop();
  expect(checkRevisions(builder)).toEqual([]);
});

test('matches two deletions with unknown outcomes by call order', () => {
  const builder = new HistoryBuilder();
  builder.put('c1', 'a', '1');
  const first = builder.delete('c2', 'a');
  builder.get('c1', 'a');
  builder.put('c1', 'a', '2');
  const second = builder.delete('c3', 'a');
  for (const op of [first, second]) {
    op.outcome = UNKNOWN;
    op.ret = Number.POSITIVE_INFINITY;
  }
  // The later call timed out sooner, so it was recorded first.
  builder.operations.splice(builder.operations.indexOf(second), 1);
  builder.operations.unshift(second);
  expect(checkRevisions(builder)).toEqual([]);
});

test('reports an acknowledged write that is not in the log (I12)', () => {
  const builder = history();
  builder.put('c1', 'c', '6');
  builder.commits.pop();
  expect(rules(builder)).toEqual(['I12']);
});

test('reports a write that was applied twice (I24)', () => {
  const builder = history();
  builder.put('c1', 'c', '6');
  builder.put('c1', 'c', '6');
  builder.operations.pop();
  expect(rules(builder)).toEqual(['I24']);
});

test('reports a refused write that took effect (I24)', () => {
  const builder = history();
  builder.put('c1', 'c', '6').outcome = REFUSED;
  expect(rules(builder)).toEqual(['I24']);
});

test('reports a read that misses an earlier completed write (I13)', () => {
  const builder = new HistoryBuilder();
  builder.put('c1', 'a', '1');
  const stale = builder.get('c2', 'a');
  const write = builder.put('c1', 'a', '2');
  // Move the read after the write, but keep its old response.
  [stale.call, stale.ret] = [write.ret + 1, write.ret + 2];
  expect(rules(builder)).toEqual(['I13']);
});

test('accepts a stale serializable read', () => {
  const builder = new HistoryBuilder();
  builder.put('c1', 'a', '1');
  const stale = builder.get('c2', 'a', { serializable: true });
  const write = builder.put('c1', 'a', '2');
  [stale.call, stale.ret] = [write.ret + 1, write.ret + 2];
  expect(checkRevisions(builder)).toEqual([]);
});

test('reports two writes that violate real-time order', () => {
  const builder = new HistoryBuilder();
  const first = builder.put('c1', 'a', '1');
  const second = builder.put('c2', 'a', '2');
  const { call, ret } = first;
  [first.call, first.ret] = [second.call, second.ret];
  [second.call, second.ret] = [call, ret];
  expect(rules(builder)).toContain('C6');
});

test('reports a response that reflects a write that was not called yet', () => {
  const builder = new HistoryBuilder();
  builder.put('c1', 'a', '1');
  const write = builder.put('c1', 'a', '2');
  const read = builder.get('c2', 'a');
  [read.call, read.ret, write.call, write.ret] = [write.call, write.ret, read.call, read.ret];
  expect(rules(builder)).toContain('C6');
});

test.each<[string, (builder: HistoryBuilder) => void]>([
  [
    'value',
    (b) => alterRange(b.get('c1', 'a'), (r) => r.kvs.forEach((kv) => (kv.value = encodeUtf8('x')))),
  ],
  ['version', (b) => alterRange(b.get('c1', 'a'), (r) => r.kvs.forEach((kv) => kv.version++))],
  ['missing key', (b) => alterRange(b.get('c1', 'a'), (r) => r.kvs.pop())],
  ['count', (b) => alterRange(b.get('c1', 'a'), (r) => void (r.count = 2))],
  [
    'serializable read that does not match its revision',
    (b) => alterRange(b.get('c1', 'b', { serializable: true }), (r) => r.kvs.pop()),
  ],
])('reports a wrong response: %s', (_what, corrupt) => {
  const builder = history();
  corrupt(builder);
  expect(rules(builder)).toEqual(['C6']);
});

test('reports a comparison that succeeded against the wrong value', () => {
  const builder = history();
  builder.txn('c1', casByValue('a', '3', '6'));
  const op = builder.txn('c1', casByValue('a', '6', '7'));
  op.request = builder.operations[3]?.request ?? op.request;
  expect(rules(builder)).toContain('C6');
});

test('reports a revision without an operation (I24) and a revision gap (I15)', () => {
  const builder = history();
  builder.put('c1', 'c', '6');
  builder.operations.pop();
  expect(rules(builder)).toEqual(['I24']);
  const gap = history();
  gap.commits.splice(2, 1);
  expect(rules(gap)).toContain('I15');
});

test('accepts a compaction error only after a compaction (C6)', () => {
  const builder = history();
  const op = builder.get('c1', 'a', { revision: 2 });
  const message = 'etcdserver: mvcc: required revision has been compacted';
  op.outcome = { type: 'refused', code: 11, message };
  expect(rules(builder)).toEqual(['C6']);
  builder.compactions.push({ revision: 3, at: 1 });
  expect(checkRevisions(builder)).toEqual([]);
});
