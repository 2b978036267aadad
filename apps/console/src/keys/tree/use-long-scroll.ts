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
  /** The element's position when `scroll` was last synchronized with it. */
  const knownTop = useRef(0);
  const [, setRenderCount] = useState(0);
  const rerender = (): void => setRenderCount((times) => times + 1);
  const viewPx = list.current?.clientHeight ?? 0;
  scroll.resize(heightPx, viewPx);
  const goTo = (top: number): void => {
    if (list.current !== null) list.current.scrollTop = scroll.goTo(top);
    knownTop.current = list.current?.scrollTop ?? 0;
    rerender();
  };
  const scrolled = (): void => {
    knownTop.current = list.current?.scrollTop ?? 0;
    scroll.scrolled(knownTop.current);
    rerender();
  };

  // Realign the element when the list is resized and when scrolling stops.
  const element = list.current;
  useLayoutEffect(() => {
    if (element === null) return undefined;
    const settle = (): void => {
      // The browser delivers scroll events once per frame, so one may still be pending.
      if (element.scrollTop !== knownTop.current) scrolled();
      if (element.scrollTop !== scroll.settle()) goTo(scroll.top);
    };
    settle();
    const observer = new ResizeObserver(rerender);
    observer.observe(element);
    element.addEventListener('scrollend', settle);
    return () => {
      observer.disconnect();
      element.removeEventListener('scrollend', settle);
    };
  }, [scroll.elementHeight, element]);
  return { scroll, viewPx, goTo, scrolled };
}
