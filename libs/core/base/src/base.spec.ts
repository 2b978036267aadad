import {
  AssertionError,
  BoundedQueue,
  NO_PROBE,
  type Probe,
  type ProbeSeries,
  Random,
  assert,
  assertEq,
  assertLe,
  assertLt,
  compareBytes,
  concatBytes,
  crc32c,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  fromByteString,
  hexId,
  seriesOf,
  toByteString,
  toHex,
} from './index.js';

const SEED = Number(process.env['SEED'] ?? 5);

describe('assertions', () => {
  test('a failed assertion throws an AssertionError with the values', () => {
    expect(() => assert(false, 'no')).toThrow(AssertionError);
    expect(() => assertLe(2, 1, 'applied <= commit')).toThrow('applied <= commit: 2 > 1');
    expect(() => assertLt(1, 1, 'x')).toThrow('x: 1 >= 1');
    expect(() => assertEq(1n, 2n, 'x')).toThrow('x: 1 != 2');
  });

  test('a true assertion does not throw, and a comparison with NaN fails', () => {
    assert(true, 'x');
    assertLe(1, 1, 'x');
    expect(() => assertLe(Number.NaN, 1, 'x')).toThrow(AssertionError);
  });
});

describe('crc32c', () => {
  // RFC 3720, appendix B.4.
  test.each([
    ['32 zeros', new Uint8Array(32), 0x8a9136aa],
    ['32 times 0xff', new Uint8Array(32).fill(0xff), 0x62a8ab43],
    ['0 to 31', Uint8Array.from({ length: 32 }, (_, i) => i), 0x46dd794e],
    ['31 to 0', Uint8Array.from({ length: 32 }, (_, i) => 31 - i), 0x113fdb5c],
    ['123456789', encodeUtf8('123456789'), 0xe3069283],
    ['nothing', new Uint8Array(0), 0],
  ])('matches the test vector for %s', (_name, bytes, expected) => {
    expect(crc32c(bytes)).toBe(expected);
  });

  test('can be computed incrementally', () => {
    const random = new Random(SEED);
    for (let round = 0; round < 200; round++) {
      const bytes = Uint8Array.from({ length: random.below(100) }, () => random.below(256));
      const at = random.below(bytes.length + 1);
      const first = crc32c(bytes, 0, 0, at);
      expect(crc32c(bytes, first, at)).toBe(crc32c(bytes));
    }
  });
});

describe('bytes', () => {
  test('byte strings round-trip and sort like their bytes', () => {
    const random = new Random(SEED);
    const make = (): Uint8Array =>
      Uint8Array.from({ length: random.below(5) }, () => random.pick([0, 1, 0x7f, 0x80, 0xff]));
    for (let round = 0; round < 2_000; round++) {
      const [a, b] = [make(), make()];
      const [x, y] = [toByteString(a), toByteString(b)];
      expect(Math.sign(compareBytes(a, b))).toBe(x < y ? -1 : x > y ? 1 : 0);
      expect(equalBytes(a, b)).toBe(x === y);
      expect(equalBytes(fromByteString(x), a)).toBe(true);
    }
  });

  test('converts byte strings of any length', () => {
    const bytes = Uint8Array.from({ length: 100_001 }, (_, i) => i & 255);
    expect(equalBytes(fromByteString(toByteString(bytes)), bytes)).toBe(true);
    for (let n = 0; n < 80; n++)
      expect(toByteString(bytes, 3, 3 + n)).toBe(toByteString(bytes).slice(3, 3 + n));
    expect(toByteString(bytes, 5, 8)).toBe('\x05\x06\x07');
  });

  test('hex and concatenation', () => {
    expect(toHex(concatBytes([Uint8Array.of(0, 255), Uint8Array.of(16)]))).toBe('00ff10');
    expect(hexId(-1n)).toBe('ffffffffffffffff');
  });
});

describe('utf8', () => {
  test('agrees with TextEncoder on valid text', () => {
    const texts = ['', 'ascii', 'grüße', '漢字', '😀 mixed é', '\u0000\u007f\u0080\u07ff\uffff'];
    for (const text of texts) {
      expect([...encodeUtf8(text)]).toEqual([...new TextEncoder().encode(text)]);
      expect(decodeUtf8(encodeUtf8(text))).toBe(text);
    }
  });

  test('long text gives the same results as short text', () => {
    for (const text of ['a', '\ufeffé', '😀', 'a😀\udc00漢']) {
      const long = encodeUtf8(text.repeat(50_000));
      expect(Buffer.from(long).equals(Buffer.from(text.repeat(50_000)))).toBe(true);
      expect(decodeUtf8(long)).toBe(decodeUtf8(encodeUtf8(text)).repeat(50_000));
    }
    const truncated = Uint8Array.of(...encodeUtf8('a'.repeat(1_000)), 0xe2, 0x82);
    expect(decodeUtf8(truncated)).toBe(`${'a'.repeat(1_000)}\ufffd\ufffd`);
  });

  test('long text is converted without a call per character', () => {
    const text = 'é'.repeat(100_000);
    const calls = jest.spyOn(String.prototype, 'charCodeAt');
    encodeUtf8(text);
    const count = calls.mock.calls.length;
    calls.mockRestore();
    expect(count).toBeLessThan(1_000);
  });

  test('a lone surrogate becomes U+FFFD', () => {
    expect(decodeUtf8(encodeUtf8('a\ud800b\udc00'))).toBe('a\ufffdb\ufffd');
  });

  test('invalid bytes become U+FFFD', () => {
    const random = new Random(SEED);
    for (let round = 0; round < 5_000; round++) {
      const bytes = Uint8Array.from({ length: random.below(8) }, () => random.below(256));
      decodeUtf8(bytes);
    }
    expect(decodeUtf8(Uint8Array.of(0xc0, 0x80))).toBe('\ufffd\ufffd');
    expect(decodeUtf8(Uint8Array.of(0xed, 0xa0, 0x80))).toBe('\ufffd\ufffd\ufffd');
    expect(decodeUtf8(Uint8Array.of(0x61, 0xe2, 0x82))).toBe('a\ufffd\ufffd');
  });
});

describe('Random', () => {
  test('the seed determines the sequence', () => {
    const draw = (seed: number): number[] => {
      const random = new Random(seed);
      return Array.from({ length: 4 }, () => random.uint32());
    };
    expect(draw(1)).toEqual(draw(1));
    expect(draw(1)).not.toEqual(draw(2));
  });

  test('below returns every value in its range and no other', () => {
    const random = new Random(SEED);
    const seen = new Set<number>();
    for (let i = 0; i < 1_000; i++) seen.add(random.below(7));
    expect([...seen].sort()).toEqual([0, 1, 2, 3, 4, 5, 6]);
    expect(new Random(SEED).below(1)).toBe(0);
  });
});

describe('BoundedQueue', () => {
  test('preserves order while growing and wrapping, and rejects items at its limit', () => {
    const random = new Random(SEED);
    const queue = new BoundedQueue<number>(50);
    const model: number[] = [];
    for (let i = 0; i < 5_000; i++) {
      if (random.chance(0.55)) {
        expect(queue.push(i)).toBe(model.length < 50);
        if (model.length < 50) model.push(i);
      } else expect(queue.shift()).toBe(model.shift());
      expect(queue.length).toBe(model.length);
      expect(queue.peek()).toBe(model[0]);
    }
    queue.clear();
    expect(queue.shift()).toBeUndefined();
  });
});

describe('seriesOf', () => {
  const recorded: unknown[] = [];
  const byName: Probe = {
    ...NO_PROBE,
    count: (...all) => void recorded.push(['count', ...all]),
    observe: (...all) => void recorded.push(['observe', ...all]),
  };
  const labels = { op: 'Put' };
  beforeEach(() => recorded.splice(0));

  test('records by name and labels if the probe has no series', () => {
    const series = seriesOf(byName, 'etcd_mvcc_put_total', labels);
    series.add(2);
    series.observe(0.5);
    const wanted = ['etcd_mvcc_put_total', 2, labels];
    expect(recorded).toEqual([
      ['count', ...wanted],
      ['observe', 'etcd_mvcc_put_total', 0.5, labels],
    ]);
  });

  test("uses the probe's own series if it has one", () => {
    const own: ProbeSeries = { add: () => undefined, observe: () => undefined };
    const probe: Probe = {
      ...byName,
      series: (name) => (name === 'etcd_mvcc_put_total' ? own : null),
    };
    expect(seriesOf(probe, 'etcd_mvcc_put_total')).toBe(own);
    seriesOf(probe, 'etcd_mvcc_txn_total').add(1);
    expect(recorded).toEqual([['count', 'etcd_mvcc_txn_total', 1, undefined]]);
  });
});
