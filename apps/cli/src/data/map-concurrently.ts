/**
 * Maps items concurrently and yields the results in order. At most `width` are running or buffered.
 */
export async function* mapConcurrently<T, R>(
  items: AsyncIterable<T>,
  width: number,
  work: (item: T) => Promise<R>,
): AsyncGenerator<R, void> {
  const begun: Promise<R>[] = [];
  const next = (): Promise<R> => begun.shift() as Promise<R>;
  for await (const item of items) {
    const result = work(item);
    // It is awaited below. Until then, a failure must not count as an unhandled rejection.
    result.catch(() => undefined);
    begun.push(result);
    if (begun.length >= width) yield await next();
  }
  while (begun.length > 0) yield await next();
}
