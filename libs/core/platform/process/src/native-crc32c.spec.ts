import { type NativeCrc32c, Random, crc32c, registerNativeCrc32c } from '@conclave/base';
import { loadNativeCrc32c } from './native-crc32c.js';

const MEBIBYTE = new Uint8Array(1024 * 1024).fill(7);

afterEach(() => registerNativeCrc32c(() => null));

test('returns the same checksums as the JavaScript implementation', () => {
  const seed = Number(process.env['SEED'] ?? 20_261_226);
  const random = new Random(seed);
  const memory = Uint8Array.from({ length: 6_000 }, () => random.below(256));
  const inputs = Array.from({ length: 1_000 }, (_, round) => {
    const offset = random.below(100);
    const bytes = round % 2 === 0 ? memory.subarray(offset) : Buffer.from(memory.buffer, offset);
    const lo = round % 3 === 0 ? 0 : random.below(100);
    const length = [0, 255, 256, random.below(5_000), bytes.length - lo][round % 5] as number;
    const previous = [0, -1, 0xffff_ffff, random.below(2 ** 30) * 3][random.below(4)] as number;
    return [bytes, previous, lo, lo + length] as const;
  });
  const expected = inputs.map((input) => crc32c(...input));

  const native = jest.fn(loadNativeCrc32c() as NativeCrc32c);
  registerNativeCrc32c(() => native);
  crc32c(MEBIBYTE);
  native.mockClear();
  expect([seed, inputs.map((input) => crc32c(...input))]).toEqual([seed, expected]);
  expect(native).toHaveBeenCalledTimes(inputs.filter(([, , lo, hi]) => hi - lo >= 256).length);
});

test('loads the addon once, after 1 MiB of input, and continues without it', () => {
  const expected = crc32c(MEBIBYTE);
  const load = jest.fn(() => null);
  registerNativeCrc32c(load);
  crc32c(MEBIBYTE, 0, 1);
  expect(load).not.toHaveBeenCalled();
  expect([crc32c(MEBIBYTE), crc32c(MEBIBYTE)]).toEqual([expected, expected]);
  expect(load).toHaveBeenCalledTimes(1);
});
