/** Work on many items in their order, a few of them at once: for what waits for a network. */

/** At most `width` are under way or wait to be taken. */
export async function* workAhead<T, R>(
  items: AsyncIterable<T>,
  width: number,
  work: (item: T) => Promise<R>,
): AsyncGenerator<R, void> {
  const begun: Promise<R>[] = [];
  const next = (): Promise<R> => begun.shift() as Promise<R>;
  for await (const item of items) {
    const result = work(item);
    // It is waited for below; until then it may fail without anybody there.
    result.catch(() => undefined);
    begun.push(result);
    if (begun.length >= width) yield await next();
  }
  while (begun.length > 0) yield await next();
}
