import { StatusErrorKind, StatusResponse } from '@conclave/wire';
import { type StatusErrors, parseStatusErrors } from './member-state.js';
import { memberOf } from './testing/members.js';

function parse(fields: Partial<StatusResponse>): StatusErrors {
  return parseStatusErrors(memberOf(1, { status: StatusResponse.create(fields) }));
}

const ALL = { forkedPeers: [0xabn], isMigrating: true, isDiskStalled: true };

test('errors with details are recognized whatever their text', () => {
  const errorDetails = [
    { index: 1, kind: StatusErrorKind.MIGRATING, peerID: 0n },
    { index: 2, kind: StatusErrorKind.DISK_STALLED, peerID: 0n },
    { index: 3, kind: StatusErrorKind.FORKED, peerID: 0xabn },
  ];
  const errors = ['etcdserver: no leader', 'a', 'b', 'c'];
  expect(parse({ errors, errorDetails })).toEqual({ ...ALL, alarms: [], unrecognized: [] });
});

test('an error of a kind that a later release has added is reported as it is', () => {
  const errors = ['conclave: cannot migrate the log'];
  const errorDetails = [{ index: 0, kind: 99 as StatusErrorKind, peerID: 0n }];
  expect(parse({ errors, errorDetails })).toMatchObject({
    isMigrating: false,
    unrecognized: errors,
  });
});
