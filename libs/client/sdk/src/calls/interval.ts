/** Starts an interval timer that does not keep the process alive. Returns a function that stops it. */
export function startInterval(ms: number, task: () => void): () => void {
  const timer: unknown = setInterval(task, ms);
  (timer as { unref?(): void }).unref?.();
  return () => clearInterval(timer as number);
}
