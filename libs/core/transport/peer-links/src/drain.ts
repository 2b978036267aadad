/** Bounds the wait for calls in flight before a link closes on purpose. */

const POLL_MS = 5;

/** Calls `done` as soon as `isDrained` holds, which may be at once, or else after `timeoutMs`. */
export function whenDrained(isDrained: () => boolean, timeoutMs: number, done: () => void): void {
  if (isDrained()) return done();
  const finish = (): void => {
    clearInterval(poll);
    clearTimeout(timeout);
    done();
  };
  const poll = setInterval(() => isDrained() && finish(), POLL_MS);
  const timeout = setTimeout(finish, timeoutMs);
}
