/** Synchronizes a `LongScroll` with the scrolling element. */
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { LongScroll } from './long-scroll.js';

export interface LongList {
  readonly scroll: LongScroll;
  readonly viewPx: number;
  goTo(top: number): void;
  /** The element's scroll handler. */
  scrolled(): void;
}

export function useLongScroll(list: RefObject<HTMLElement | null>, heightPx: number): LongList {
  const scroll = useRef(new LongScroll()).current;
  const [, setRenderCount] = useState(0);
  const rerender = (): void => setRenderCount((times) => times + 1);
  const viewPx = list.current?.clientHeight ?? 0;
  scroll.resize(heightPx, viewPx);
  useHeights(list, scroll, rerender);
  return {
    scroll,
    viewPx,
    goTo: (top) => {
      if (list.current !== null) list.current.scrollTop = scroll.goTo(top);
      rerender();
    },
    scrolled: () => {
      scroll.scrolled(list.current?.scrollTop ?? 0);
      rerender();
    },
  };
}

/** Realigns the element when the list is resized and when scrolling stops. */
function useHeights(
  list: RefObject<HTMLElement | null>,
  scroll: LongScroll,
  rerender: () => void,
): void {
  const { elementHeight } = scroll;
  const element = list.current;
  useLayoutEffect(() => {
    if (element === null) return undefined;
    const settle = (): void => {
      const top = scroll.settle();
      if (element.scrollTop === top) return;
      element.scrollTop = top;
      rerender();
    };
    settle();
    const observer = new ResizeObserver(rerender);
    observer.observe(element);
    element.addEventListener('scrollend', settle);
    return () => {
      observer.disconnect();
      element.removeEventListener('scrollend', settle);
    };
  }, [elementHeight, element]);
}
