import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import type * as protobuf from 'protobufjs';
import { loadReflection, randomMessage, type Values } from '../testing/reflection.js';
import type { Codec } from './codec.js';
import { DecodeError } from './decode-error.js';

const GENERATED = join(__dirname, '../generated');
const FILES = readdirSync(GENERATED).filter((name) => /^compact-.*\.ts$/.test(name));

type Exports = Record<string, Codec<Values> | object>;
const load = (name: string): Exports => require(join(GENERATED, name)) as Exports;

/** Each compact export with its generated counterpart. */
const PAIRS = FILES.flatMap((file) => {
  const full = load(file.replace('compact-', ''));
  return Object.entries(load(file)).map(([name, one]) => [name, one, full[name]] as const);
});
const CODECS = PAIRS.filter(([, one]) => 'decode' in one).map(
  ([name, one, full]) => [name, one as Codec<Values>, full as Codec<Values>] as const,
);

const root = loadReflection();
const seed = testSeed(process.env);
const random = new Random(seed);

test('the compact files export codecs and the same enums as the generated files', () => {
  expect(CODECS.length).toBeGreaterThan(100);
  const enums = PAIRS.filter(([, one]) => !('decode' in one));
  expect(enums.length).toBeGreaterThan(5);
  for (const [, one, full] of enums) expect(one).toEqual(full);
});

test.each(CODECS)(
  `%s encodes the same bytes as the generated codec (SEED=${seed})`,
  (_, compact, full) => {
    const type = root.lookupType(full.typeName) as protobuf.Type;
    expect(compact.create()).toEqual(full.create());
    expect(Object.keys(compact.create())).toEqual(Object.keys(full.create()));
    for (let round = 0; round < 15; round++) {
      const message = randomMessage(type, random, 3);
      const bytes = full.encode(message);
      expect(compact.encode(message)).toEqual(bytes);
      expect(compact.decode(bytes)).toEqual(message);
      expect(compact.sizeOf(message)).toBe(bytes.length);
    }
  },
);

test.each(CODECS)(
  `%s accepts and rejects the same input as the generated codec (SEED=${seed})`,
  (...row) => {
    const [, compact, full] = row;
    const type = root.lookupType(full.typeName) as protobuf.Type;
    const outcome = (codec: Codec<Values>, bytes: Uint8Array): unknown => {
      try {
        return codec.decode(bytes);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        return 'refused';
      }
    };
    for (let round = 0; round < 40; round++) {
      const bytes = full.encode(randomMessage(type, random, 2)).slice();
      for (let n = random.below(3); n >= 0 && bytes.length > 0; n--) {
        bytes[random.below(bytes.length)] = random.below(256);
      }
      expect(outcome(compact, bytes)).toEqual(outcome(full, bytes));
    }
  },
);
