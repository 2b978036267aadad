import { Status, rejectCall } from '@conclave/base';
import { decodeLinkFrames, memberHello } from '@conclave/wire';
import type { FrameSocket } from './frame-socket.js';
import { LinkHost } from './link-host.js';
import { DEFAULT_LINK_OPTIONS } from './options.js';
import { identity, testPorts } from './testing/loopback.js';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('an idle member sends half of the heartbeats, but reports a change at once', () => {
  const state = { term: 1, leaderId: 1n, appliedTerm: 1, appliedIndex: 1, members: [] };
  let [isIdle, reports] = [false, 0];
  const host = new LinkHost(DEFAULT_LINK_OPTIONS, {
    ...testPorts(),
    handler: { open: (call) => rejectCall(call, Status.UNIMPLEMENTED, '') },
    members: () => ({ type: 'members', ...state }),
    isIdle: () => isIdle,
  });
  const send = (bytes: Uint8Array): void => {
    reports += decodeLinkFrames(bytes).filter(({ type }) => type === 'members').length;
  };
  const reportsIn = (ms: number): number => {
    reports = 0;
    jest.advanceTimersByTime(ms);
    return reports;
  };
  const socket = { send, bufferedBytes: 0, linkVersion: 1 } as FrameSocket;
  host.accepted(socket, memberHello(identity(2n), 1n), '');
  expect([10, 250, 250].map(reportsIn)).toEqual([1, 1, 1]);
  isIdle = true;
  expect([250, 250, 250, 250].map(reportsIn)).toEqual([0, 1, 0, 1]);
  host.changed();
  expect(reportsIn(10)).toBe(1);
  isIdle = false;
  expect([250, 250].map(reportsIn)).toEqual([1, 1]);
});
