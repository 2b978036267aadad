/** Hooks for timing and rendering that several pages share. */
import { useEffect, useRef, useState } from 'preact/hooks';

/** Returns a function that renders the component again, after it has changed mutable state. */
export function useRerender(): () => void {
  const [, setCount] = useState(0);
  return () => setCount((count) => count + 1);
}

/** Renders the component every second while the tab is visible. */
export function useTick(): void {
  const rerender = useRerender();
  useEffect(() => {
    const timer = setInterval(() => !document.hidden && rerender(), 1_000);
    return () => clearInterval(timer);
  }, []);
}

/**
 * Returns the latest value, until it has been unchanged for `delayMs` and is passed to `commit`, and
 * a function that sets it.
 */
export function useDebounced<T>(
  delayMs: number,
  commit: (value: T) => void,
): [pending: T | null, set: (value: T) => void] {
  const [pending, setPending] = useState<T | null>(null);
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);
  const set = (value: T): void => {
    setPending(value);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => {
      commit(value);
      setPending(null);
    }, delayMs);
  };
  return [pending, set];
}

/** Like `useEffect`. The signal aborts when the dependencies change or the component is unmounted. */
export function useAbortableEffect(
  effect: (signal: AbortSignal) => void,
  dependencies: readonly unknown[],
): void {
  useEffect(() => {
    const end = new AbortController();
    effect(end.signal);
    return () => end.abort();
  }, dependencies);
}
