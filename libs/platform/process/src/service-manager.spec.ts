import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE, type Probe } from '@conclave/base';
import { notifyReady } from './service-manager.js';
import { DatagramSocket } from './testing/datagram-socket.js';

const folder = mkdtempSync(join(tmpdir(), 'conclave-notify-'));

function probe(): { readonly probe: Probe; readonly lines: string[] } {
  const lines: string[] = [];
  const log: Probe['log'] = (level, message, fields) => {
    lines.push(`${level} ${message} ${JSON.stringify(fields ?? {})}`);
  };
  return { probe: { ...NO_PROBE, log }, lines };
}

test.each([join(folder, 'notify'), `@conclave-notify-${process.pid}`])(
  'sends READY=1 to the socket %s',
  (path) => {
    const socket = new DatagramSocket(path);
    const { probe: to, lines } = probe();
    notifyReady({ NOTIFY_SOCKET: path }, to);
    expect(socket.receive()).toBe('READY=1');
    expect(socket.receive()).toBeNull();
    expect(lines).toEqual(['info successfully notified init daemon {}']);
    socket.close();
  },
);

test('does nothing without NOTIFY_SOCKET', () => {
  const { probe: to, lines } = probe();
  notifyReady({}, to);
  notifyReady({ NOTIFY_SOCKET: '' }, to);
  expect(lines).toEqual([]);
});

test.each([join(folder, 'none'), 'vsock:2:1234', `/${'x'.repeat(200)}`])(
  'logs one error if the socket %s cannot be used',
  (path) => {
    const { probe: to, lines } = probe();
    notifyReady({ NOTIFY_SOCKET: path }, to);
    expect(lines).toEqual([expect.stringContaining('failed to notify systemd for readiness')]);
    expect(lines[0]).toContain(path);
  },
);
