/**
 * Notifications for systemd (sd_notify) or a container runtime. The main process sends them, so the
 * default `NotifyAccess=main` accepts them. Without `NOTIFY_SOCKET`, nothing is sent.
 */
import { closeSync, writeSync } from 'node:fs';
import { type Probe, hideSecrets, truncateText } from '@conclave/base';
import { connectUnixSocket } from '@conclave/telemetry';

type Environment = Readonly<Record<string, string | undefined>>;

/** systemd ignores a message of more than 4096 bytes. */
const STATUS_CHARACTERS_MAX = 1_000;

/** Returns false if there is no service manager. */
function send(env: Environment, message: string): boolean {
  const path = env['NOTIFY_SOCKET'];
  if (path === undefined || path === '') return false;
  const fd = connectUnixSocket(path, 'datagram');
  try {
    writeSync(fd, message);
  } finally {
    closeSync(fd);
  }
  return true;
}

export function notifyReady(env: Environment, probe: Probe): void {
  try {
    if (send(env, 'READY=1')) probe.log('info', 'successfully notified init daemon');
  } catch (error) {
    probe.log('error', 'failed to notify systemd for readiness', {
      error: (error as Error).message,
      advice:
        'systemd stops a Type=notify unit after TimeoutStartSec without this notification; use Type=exec instead',
    });
  }
}

/** Sets the line that `systemctl status` shows. It remains after the process has exited. */
export function notifyStatus(text: string, env: Environment = process.env): void {
  // The text can come from a peer, and a second line would be another notification.
  const line = hideSecrets(text).replaceAll(/\p{Cc}/gu, ' ');
  try {
    send(env, `STATUS=${truncateText(line, STATUS_CHARACTERS_MAX)}`);
  } catch {
    // `notifyReady` reports a socket that cannot be used.
  }
}

/** Returns a probe for a step that delays the start. Its latest log line is also the status. */
export function statusProbe(probe: Probe, env: Environment = process.env): Probe {
  return {
    count: (...args) => probe.count(...args),
    gauge: (...args) => probe.gauge(...args),
    observe: (...args) => probe.observe(...args),
    log(level, message, fields) {
      probe.log(level, message, fields);
      if (level === 'debug') return;
      const details = Object.entries(fields ?? {}).map(([name, value]) => `${name}: ${value}`);
      notifyStatus([message, ...details].join('; '), env);
    },
  };
}
