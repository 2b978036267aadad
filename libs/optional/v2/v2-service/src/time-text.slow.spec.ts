import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { parseTime, timeText } from './time-text.js';

const seed = testSeed(process.env);

test(`formats any 64-bit time like Date and parses it back (SEED=${seed})`, () => {
  const random = new Random(seed);
  for (let i = 0; i < 5_000; i++) {
    const ns = BigInt.asIntN(64, random.uint64());
    const text = timeText(ns);
    const seconds = ns / 1_000_000_000n - (ns % 1_000_000_000n < 0n ? 1n : 0n);
    expect(text.slice(0, 19)).toBe(new Date(Number(seconds) * 1_000).toISOString().slice(0, 19));
    expect(parseTime(text)).toBe(ns);
  }
});

test('parses time zone offsets and rejects invalid times', () => {
  expect(parseTime('2026-01-01T02:00:00.5+02:00')).toBe(1_767_225_600_500_000_000n);
  expect(parseTime('2025-12-31T23:00:00-01:00')).toBe(1_767_225_600_000_000_000n);
  expect(parseTime('yesterday')).toBeNull();
});
