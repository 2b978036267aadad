import type { Probe } from '@conclave/base';

/** Resolves to false, with a warning, if `start` has not called back within `timeoutMs`. */
export function within(
  timeoutMs: number,
  probe: Probe,
  warning: string,
  start: (done: () => void) => void,
): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      probe.log('warn', warning);
      resolve(false);
    }, timeoutMs);
    start(() => {
      clearTimeout(timer);
      resolve(true);
    });
  });
}
