/**
 * Tells who started the process that it is ready: systemd, for a unit of `Type=notify`, or a container
 * runtime. The message comes from the process itself, so `NotifyAccess=main`, the default, lets it
 * through.
 */
import { closeSync, writeSync } from 'node:fs';
import type { Probe } from '@conclave/base';
import { connectUnixSocket } from '@conclave/telemetry';

export function tellReady(env: Readonly<Record<string, string | undefined>>, probe: Probe): void {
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
