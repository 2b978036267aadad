/** Access to functions of the C library that Node.js does not expose. */
import { closeSync, existsSync, openSync } from 'node:fs';

const F_TEST = 3;

type NativeFunction = ReturnType<ReturnType<typeof import('koffi').load>['func']>;

/** Returns null if the C library does not have the function. */
export function loadCFunction(declaration: string): NativeFunction | null {
  try {
    const koffi = require('koffi') as typeof import('koffi');
    return koffi.load(null).func(declaration);
  } catch {
    return null;
  }
}

/**
 * Runs the exit listeners, but unlike `process.exit`, waits for no other thread. One may be blocked in a
 * DNS lookup, on a stalled disk, or in V8's compiler (https://github.com/nodejs/node/issues/54918).
 */
export function exitImmediately(code: number): void {
  process.once('exit', () => loadCFunction('void _exit(int)')?.(code));
  process.exit(code);
}

/**
 * Unlike `/proc/locks`, this also sees a POSIX lock of a process in another container. Do not call it for a
 * file that this process has locked, because closing the descriptor would release that lock.
 */
export function isLockedByAnother(file: string): boolean {
  if (!existsSync(file)) return false;
  const fd = openSync(file, 'r');
  try {
    return loadCFunction('int lockf(int, int, int64_t)')?.(fd, F_TEST, 0) === -1;
  } finally {
    closeSync(fd);
  }
}
