import { HistoryBuilder, alterRange } from '../testing/history-builder.js';
import type { Operation } from './history.js';
import { checkMonotonicRevisions } from './monotonic-revisions.js';

/** Two writes through one gateway, followed by a stale read through `serverProcess`. */
function history(serverProcess: string): Operation[] {
  const builder = new HistoryBuilder();
  builder.put('c1', 'a', '1');
  builder.put('c1', 'a', '2');
  const read = builder.get('c2', 'a', { serializable: true });
  alterRange(read, (response) => {
    if (response.header !== null) response.header.revision--;
  });
  return builder.operations.map((op) => ({
    ...op,
    serverProcess: op.id === read.id ? serverProcess : 'g1 1',
  }));
}

test('reports a response older than one that the same gateway returned earlier', () => {
  expect(checkMonotonicRevisions(history('g1 1'))).toEqual([
    {
      rule: 'C6',
      text: expect.stringMatching(/revision 2 from g1 1, which had already returned 3$/),
    },
  ]);
});

test('allows an older response from another gateway or after a restart', () => {
  expect([
    checkMonotonicRevisions(history('g2 1')),
    checkMonotonicRevisions(history('g1 2')),
  ]).toEqual([[], []]);
});
