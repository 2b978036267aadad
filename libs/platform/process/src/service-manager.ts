/**
 * Notifies systemd (for a `Type=notify` unit) or a container runtime that the process is ready. The
 * main process sends the message, so the default `NotifyAccess=main` accepts it.
 */
import { closeSync, writeSync } from 'node:fs';
import type { Probe } from '@conclave/base';
import { connectUnixSocket } from '@conclave/telemetry';

export function notifyReady(env: Readonly<Record<string, string | undefined>>, probe: Probe): void {
  const path = env['NOTIFY_SOCKET'];
  if (path === undefined || path === '') return;
  try {
    const fd = connectUnixSocket(path, 'datagram');
    try {
      writeSync(fd, 'READY=1');
    } finally {
      closeSync(fd);
    }
    probe.log('info', 'successfully notified init daemon');
  } catch (error) {
    probe.log('error', 'failed to notify systemd for readiness', {
      error: (error as Error).message,
      advice:
        'systemd stops a Type=notify unit after TimeoutStartSec without this notification; use Type=exec instead',
    });
  }
}
