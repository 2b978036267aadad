import { LongScroll } from './long-scroll.js';

const VIEW = 600;
/** A million rows. */
const LONG = 32_000_000;

function scrollOf(height: number, viewHeight: number): LongScroll {
  const scroll = new LongScroll();
  scroll.resize(height, viewHeight);
  return scroll;
}

test('scrolls a short list without a shift', () => {
  const scroll = scrollOf(50_000, VIEW);
  for (const top of [0, 30, 45_000, 49_400]) {
    scroll.scrolled(top);
    expect([scroll.top, scroll.shift, scroll.settle()]).toEqual([top, 0, top]);
  }
});

test('caps the element height of a long list, and reaches both ends', () => {
  const scroll = scrollOf(LONG, VIEW);
  expect(scroll.elementHeight).toBeLessThanOrEqual(16_000_000);
  scroll.scrolled(scroll.elementHeight - VIEW);
  expect(scroll.top).toBe(LONG - VIEW);
  scroll.scrolled(0);
  expect(scroll.top).toBe(0);
  scroll.scrolled((scroll.elementHeight - VIEW) / 2);
  expect(scroll.top / (LONG - VIEW)).toBeCloseTo(0.5, 2);
});

test('moves a long list by exactly the wheel distance at any position', () => {
  for (const start of [0, 90_000, 1_000_000, LONG / 2, LONG - 200_000]) {
    const scroll = scrollOf(LONG, VIEW);
    let element = scroll.goTo(start);
    for (let i = 1; i <= 100; i++) {
      scroll.scrolled((element += 120));
      expect(scroll.top).toBe(start + i * 120);
      if (i % 10 === 0) element = scroll.settle();
      expect(scroll.top).toBe(start + i * 120);
    }
  }
});

test('reaches the first and last rows together with the scrollbar', () => {
  const scroll = scrollOf(LONG, VIEW);
  let element = scroll.goTo(300_000);
  while (element > 0) {
    for (let i = 0; i < 20 && element > 0; i++) {
      element = Math.max(0, element - 1_000);
      scroll.scrolled(element);
    }
    element = scroll.settle();
  }
  expect(scroll.top).toBe(0);
  const end = scroll.elementHeight - VIEW;
  element = scroll.goTo(LONG - 300_000);
  while (element < end) {
    for (let i = 0; i < 20 && element < end; i++) {
      element = Math.min(end, element + 1_000);
      scroll.scrolled(element);
    }
    element = scroll.settle();
  }
  expect(scroll.top).toBe(LONG - VIEW);
});
