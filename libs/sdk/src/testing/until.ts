/** Polls `condition` once per event-loop iteration until it is true. Rejects after 20 s. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  const end = performance.now() + 20_000;
  while (!(await condition())) {
    if (performance.now() > end) throw new Error(`condition not met within 20 s: ${condition}`);
    await new Promise((resolve) => setImmediate(resolve));
  }
}
