/** Access to functions of the C library that Node.js does not expose. */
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
