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

/** Unlike `process.exit`, this does not wait for a thread that is blocked, as in a DNS lookup. */
export function exitImmediately(code: number): void {
  loadCFunction('void _exit(int)')?.(code);
  process.exit(code);
}
