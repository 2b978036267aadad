import { encodeUtf8 } from '@conclave/base';
import { decodeJoinRequest } from './join-messages.js';
import { type JoinStore, damageOf, markUnusable, readJoinRecord } from './join-record.js';

/** Format 1, as it is stored. */
const SAVED =
  'conclave-join 1 a8e01feb\n{"incarnation":"7","decision":{"clusterId":"a","members":[{"id":"1",' +
  '"peerURLs":["http://a:1"],"incarnation":"7"}],"restorePoint":"p"},"promotes":false,"unusable":null}\n';

function storeOf(text: string): JoinStore {
  let stored = encodeUtf8(text);
  return { read: () => stored, write: (bytes) => void (stored = bytes) };
}

test('reads format 1, and preserves it when the data is marked as unusable', () => {
  const store = storeOf(SAVED);
  const members = [{ id: 1n, peerURLs: ['http://a:1'], incarnation: 7n }];
  const decision = { clusterId: 10n, members, restorePoint: 'p' };
  const unusable = { cause: 'corrupt', message: 'a\nb' } as const;
  markUnusable(store, unusable);
  expect(readJoinRecord(store)).toEqual({ incarnation: 7n, decision, promotes: false, unusable });
});

test.each(['', SAVED.replace('"7"', '"8"'), SAVED.slice(0, 50), SAVED.replace('n 1', 'n 2')])(
  'an unreadable record counts as absent (%#)',
  (text) => expect(readJoinRecord(storeOf(text))).toBeNull(),
);

test.each([
  [{ code: 'corrupt', message: '' }, 'corrupt'],
  [{ code: 'shorter-than-mark', message: '' }, 'corrupt'],
  [{ message: 'state: get failed: ECORRUPT checksum mismatch' }, undefined],
  [{ code: 'no-wal', message: '' }, undefined],
  [{ code: 'unfinished', message: '' }, undefined],
  [{ message: 'state: get failed: EIO' }, undefined],
  [{ code: 'locked', message: '' }, undefined],
  [{ code: 'unknown-format', message: '' }, undefined],
  [{ code: 'other-member', message: '' }, undefined],
])('classifies %j as %s', (error, cause) => expect(damageOf(error)?.cause).toBe(cause));

test.each([
  '',
  'null',
  '{"type":"constructor"}',
  '{"type":"announce","token":"","peerURLs":[1]}',
  '{"type":"promote","token":"","peerURLs":[],"clusterId":"1","memberId":"-1"}',
])('rejects the request %j', (json) => expect(decodeJoinRequest(json)).toBeNull());
