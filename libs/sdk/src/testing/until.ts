/** Polls `condition` once per event-loop iteration until it is true. Rejects after 20 s. */
export async function until(claim: () => boolean | Promise<boolean>): Promise<void> {
  const end = performance.now() + 20_000;
  while (!(await claim())) {
    if (performance.now() > end) throw new Error(`not true within 20 s: ${claim}`);
    await new Promise((resolve) => setImmediate(resolve));
  }
}
