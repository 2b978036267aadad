/**
 * Returns a function that runs a task in the next event-loop iteration: `setImmediate` in Node, and
 * elsewhere a `MessageChannel`, because browsers delay `setTimeout` by up to 4 ms.
 */
export function createImmediateScheduler(): (task: () => void) => void {
  const { setImmediate: immediate } = globalThis as {
    setImmediate?: (task: () => void) => unknown;
  };
  if (immediate !== undefined) return (task) => void immediate(task);
  const tasks: (() => void)[] = [];
  const { port1, port2 } = new MessageChannel();
  (port1 as unknown as { onmessage: () => void }).onmessage = () => tasks.shift()?.();
  return (task) => {
    tasks.push(task);
    port2.postMessage(0);
  };
}
