/**
 * Rejects if `run` takes longer than `timeoutMs` or `signal` is aborted, even if `run` ignores the signal
 * that it receives, as a call to an unresponsive network file system does.
 */
export async function withTimeout<T>(
  timeoutMs: number,
  signal: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const controller = new AbortController();
  const aborted = new Promise<never>((_, reject) => {
    controller.signal.addEventListener('abort', () => reject(controller.signal.reason as Error));
  });
  const abort = (): void => controller.abort(signal?.reason);
  const expire = (): void =>
    controller.abort(new Error(`no response within ${Math.round(timeoutMs / 1000)} s`));
  const timer = setTimeout(expire, timeoutMs);
  signal?.addEventListener('abort', abort);
  try {
    return await Promise.race([aborted, run(controller.signal)]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
  }
}
