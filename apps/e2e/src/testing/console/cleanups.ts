/** Returns a list of functions that run in reverse order after each test, even if one of them fails. */
export function cleanupsAfterEach(): (() => unknown)[] {
  const cleanups: (() => unknown)[] = [];
  const runAll = async (): Promise<void> => {
    try {
      await cleanups.pop()?.();
    } finally {
      if (cleanups.length > 0) await runAll();
    }
  };
  afterEach(runAll);
  return cleanups;
}
