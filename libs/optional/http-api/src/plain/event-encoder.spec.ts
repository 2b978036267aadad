import { ChunkedMessage, encodeUtf8 } from '@conclave/base';
import { Event, KeyValue, WatchResponse } from '@conclave/wire';
import { type Cursor, EventEncoder } from './event-encoder.js';
import { KeySelection } from './key-selection.js';

const SELECTION = KeySelection.ofPrefix('c/');
const HEADER = { clusterId: 1n, memberId: 1n, revision: 9, raftTerm: 20 };
const START: Cursor = {
  position: { ...HEADER, revision: 4 },
  partialRevision: 0,
  partialEvents: 0,
};

/** The events have these revisions, and are so large that responses differ only after the compared bytes. */
function response(
  revisions: number[],
  fields: Partial<WatchResponse> = {},
  last = 'a',
): Uint8Array {
  const events = revisions.map((modRevision) => {
    const value = encodeUtf8('v'.repeat(300) + last);
    return Event.create({ kv: KeyValue.create({ key: encodeUtf8('c/k'), value, modRevision }) });
  });
  return WatchResponse.encode(WatchResponse.create({ header: HEADER, events, ...fields }));
}

/** Returns the type, the ID's revision and the value's last letter of each event. */
function summaries(responses: Uint8Array[]): string[] {
  const encoder = new EventEncoder();
  let cursor = START;
  return responses.map((bytes) => {
    const update = encoder.encode(SELECTION, cursor, bytes);
    if ('cursor' in update) cursor = update.cursor;
    if (update.type !== 'changes') return `${update.type} ${cursor.position.revision}`;
    const matches = update.events.toString().matchAll(/event: (\w+)\n(?:id: (\d+)|.*vv(\w)")/g);
    return [...matches].map(([, type, id, letter]) => `${type} ${id ?? letter}`).join(', ');
  });
}

test('a revision ends only after its last fragment', () => {
  const fragment = { fragment: true };
  const responses = [
    response([5, 6], fragment),
    response([]),
    response([6], fragment, 'b'),
    response([6], fragment, 'c'),
    response([7]),
  ];
  expect(summaries(responses)).toEqual([
    'put a, sync 5, put a',
    'progress 5',
    'put b',
    'put c',
    'sync 6, put a, sync 7',
  ]);
});

test('a progress notification advances the ID, but a created response does not', () => {
  const responses = [response([], { created: true }), response([])];
  expect(summaries(responses)).toEqual(['progress 4', 'progress 9']);
});

test.each([
  ['an election', { header: { ...HEADER, raftTerm: 21 } }, 'put a, sync 5'],
  ['a recovery', { header: { ...HEADER, raftTerm: 126_017_525 } }, 'restart 4'],
  ['reverted disks', { header: { ...HEADER, raftTerm: 19 } }, 'restart 4'],
  ['another cluster', { header: { ...HEADER, clusterId: 2n } }, 'restart 4'],
  ['a compaction', { canceled: true, compactRevision: 8 }, 'restart 4'],
])('after %s', (_name, fields, expected) => {
  expect(summaries([response([5], fields)])).toEqual([expected]);
});

test('subscribers of one selection share the events, without reading the response', () => {
  const encoder = new EventEncoder();
  const bytes = response([5]);
  const first = encoder.encode(SELECTION, START, bytes);
  const chunked = new ChunkedMessage([bytes], bytes.length);
  expect(encoder.encode(KeySelection.ofPrefix('c/'), START, chunked)).toBe(first);
  expect(chunked.available).toBe(bytes.length);
  expect(encoder.encode(KeySelection.ofKey('c/'), START, bytes)).not.toBe(first);
});
