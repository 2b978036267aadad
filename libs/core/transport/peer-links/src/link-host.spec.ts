import { Status, rejectCall, toByteString } from '@conclave/base';
import { type PriorityTable, decodeLinkFrames, memberHello } from '@conclave/wire';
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
  const socket = { send, bufferedBytes: 0 } as FrameSocket;
  host.accepted(socket, memberHello(identity(2n), 1n), '');
  expect([10, 250, 250].map(reportsIn)).toEqual([1, 1, 1]);
  isIdle = true;
  expect([250, 250, 250, 250].map(reportsIn)).toEqual([0, 1, 0, 1]);
  host.changed();
  expect(reportsIn(10)).toBe(1);
  isIdle = false;
  expect([250, 250].map(reportsIn)).toEqual([1, 1]);
});

test('priorities are sent once per change and link', () => {
  const state = { term: 1, leaderId: 1n, appliedTerm: 1, appliedIndex: 1, members: [] };
  const high: PriorityTable = [{ prefix: toByteString(Uint8Array.of(97, 255)), priority: 'high' }];
  let priorities: PriorityTable = [];
  const host = new LinkHost(DEFAULT_LINK_OPTIONS, {
    ...testPorts(),
    handler: { open: (call) => rejectCall(call, Status.UNIMPLEMENTED, '') },
    members: () => ({ type: 'members', ...state, priorities }),
  });
  const connect = (): (PriorityTable | null)[] => {
    const reports: (PriorityTable | null)[] = [];
    const send = (bytes: Uint8Array): void => {
      for (const frame of decodeLinkFrames(bytes))
        if (frame.type === 'members') reports.push(frame.priorities ?? null);
    };
    const socket = { send, bufferedBytes: 0 } as FrameSocket;
    host.accepted(socket, memberHello(identity(2n), 1n), '');
    return reports;
  };
  const current = connect();
  jest.advanceTimersByTime(260);
  priorities = high;
  jest.advanceTimersByTime(500);
  const later = connect();
  priorities = [];
  jest.advanceTimersByTime(500);
  expect(current).toEqual([[], null, high, null, [], null]);
  expect(later).toEqual([high, [], null]);
});
