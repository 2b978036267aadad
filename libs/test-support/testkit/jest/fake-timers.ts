const TIMER_FUNCTIONS = ['setTimeout', 'setInterval', 'setImmediate'] as const;

/**
 * Like `jest.useFakeTimers`, but only the current test's timers are fake, so that they can be counted.
 * Test files share a process, in which the background work of an earlier test may still start timers.
 */
export function useOwnFakeTimers(config?: Parameters<typeof jest.useFakeTimers>[0]): void {
  const { currentTestIdentity } = expect.getState();
  const owner: unknown = currentTestIdentity?.();
  if (owner === undefined) throw new Error('call useOwnFakeTimers in a test or in beforeEach');
  const real = { setTimeout, setInterval, setImmediate };
  jest.useFakeTimers(config);
  for (const name of TIMER_FUNCTIONS) {
    if (globalThis[name] === real[name]) continue;
    // A proxy preserves the properties with which Jest restores the real function.
    const start = new Proxy(globalThis[name], {
      apply: (fake, self, args): unknown =>
        Reflect.apply(currentTestIdentity?.() === owner ? fake : real[name], self, args),
    });
    Object.assign(globalThis, { [name]: start });
  }
}
