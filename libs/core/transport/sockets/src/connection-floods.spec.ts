import { EventEmitter } from 'node:events';
import type { Server, Socket } from 'node:net';
import { NO_PROBE, type Probe } from '@conclave/base';
import { BACKLOG_MAX } from './accept-backlog.js';
import { ConnectionFloods } from './connection-floods.js';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('a flood is reported with its busiest client, until it has ended', () => {
  let [backlog, overloaded] = [BACKLOG_MAX, 0];
  const log = jest.fn();
  const probe: Probe = {
    ...NO_PROBE,
    log,
    gauge: (name, value) => name === 'conclave_overloaded' && (overloaded = value),
  };
  const server = { _handle: { listen: (size: number) => (backlog = size) } };
  let queued = 4_096;
  const floods = new ConnectionFloods(server as unknown as Server, probe, () => queued-- > 0);
  for (let ms = 0; ms < 4_000; ms += 50) {
    for (let i = 0; i < 16; i++) {
      const remoteAddress = i < 4 ? '10.0.0.1' : '::ffff:10.0.0.7';
      const socket = Object.assign(new EventEmitter(), {
        remoteAddress,
        bytesRead: 1,
        bytesWritten: 0,
      });
      floods.admit(socket as Socket);
      socket.emit('close');
    }
    jest.advanceTimersByTime(50);
  }
  const fields = {
    type: 'connection',
    'busiest-client': '10.0.0.7',
    'busiest-client-share': '75%',
  };
  expect(log.mock.calls).toEqual([
    ['warn', 'server is overloaded; dropped new connections', fields],
  ]);
  expect([backlog, overloaded, queued]).toEqual([128, 1, -1]);
  jest.advanceTimersByTime(6_000);
  expect([backlog, overloaded, jest.getTimerCount()]).toEqual([BACKLOG_MAX, 0, 0]);
});
