import { EMPTY_METADATA } from '@conclave/base';
import { WatchRequest, WatchResponse } from '@conclave/wire';
import { KeySpace } from '../key-space.js';
import { WatchBuffer } from './watch-buffer.js';
import { EventWatcher } from './event-watcher.js';

test('resumes at the revision after the highest progress notification', () => {
  const space = new KeySpace();
  const settings = {
    range: space.toStoredRange('a'),
    previous: false,
    only: null,
    progress: false,
    metadata: EMPTY_METADATA,
  };
  const buffer = new WatchBuffer({ bufferChanged() {}, ended() {} });
  const watcher = new EventWatcher(settings, space, 0, buffer, () => {});
  const startRevision = (): number => {
    const { requestUnion } = WatchRequest.decode(watcher.request(1));
    if (requestUnion?.$case !== 'createRequest') throw new Error('expected a create request');
    expect(requestUnion.createRequest.progressNotify).toBe(true);
    return requestUnion.createRequest.startRevision;
  };
  const progress = (revision: number): WatchResponse => {
    const header = { clusterId: 1n, memberId: 1n, revision, raftTerm: 2 };
    return WatchResponse.create({ header });
  };
  watcher.created(5);
  expect(startRevision()).toBe(6);
  watcher.receive(progress(9));
  expect(startRevision()).toBe(10);
  watcher.receive(progress(7));
  expect(startRevision()).toBe(10);
});

test.each([
  [true, 8, false],
  [true, 2, true],
  [true, 126_000_000, true],
  [false, 126_000_000, false],
])(
  'with endsOnRecovery %s, a change from term 6 to %d ends it: %s',
  (endsOnRecovery, term, ends) => {
    const space = new KeySpace();
    const settings = {
      range: space.toStoredRange('a'),
      previous: false,
      only: null,
      progress: false,
      metadata: EMPTY_METADATA,
      endsOnRecovery,
    };
    const reasons: unknown[] = [];
    const buffer = new WatchBuffer({ bufferChanged() {}, ended: (reason) => reasons.push(reason) });
    const watcher = new EventWatcher(settings, space, 0, buffer, () => {});
    watcher.created(5, 6);
    watcher.created(5, term);
    expect(reasons).toMatchObject(ends ? [{ code: 'compacted' }] : []);
  },
);
