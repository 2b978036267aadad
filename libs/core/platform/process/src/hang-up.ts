/**
 * Supports `nohup`. It starts a program with SIGHUP ignored, and etcd keeps it so, but Node.js restores the
 * default action before any script runs. The remaining sign of `nohup` is that no standard stream is a terminal.
 */
import { closeSync, constants, fstatSync, openSync } from 'node:fs';

export function isHangUpIgnored(): boolean {
  return process.listeners('SIGHUP').includes(ignore);
}

/** The signals on which a command cleans up and exits. */
export function stopSignals(): NodeJS.Signals[] {
  return isHangUpIgnored() ? ['SIGINT', 'SIGTERM'] : ['SIGINT', 'SIGTERM', 'SIGHUP'];
}

/**
 * A server ignores SIGHUP whenever it may run under `nohup`. A command does so only if it also has a
 * controlling terminal and writes to no pipe, so that a supervisor can still stop it, and a pipeline ends
 * with its terminal.
 */
export function ignoreHangUpIfDetached(kind: 'server' | 'command'): void {
  if (kind === 'command' && (!writesToFile() || !hasControllingTerminal())) return;
  const { isatty } = require('node:tty') as typeof import('node:tty');
  if (![0, 1, 2].some(isatty)) process.on('SIGHUP', ignore);
}

function ignore(): void {
  // A listener replaces the default action.
}

function writesToFile(): boolean {
  const output = fstatSync(1);
  return output.isFile() || output.isCharacterDevice();
}

export function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}
