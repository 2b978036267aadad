import { NUMBER_MAX, Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { ResponseHeader } from '@conclave/wire';
import { HeaderEncoder } from './header-encoder.js';

const seed = testSeed(process.env);
const IDS = { clusterId: 0xffff_ffff_ffff_ffffn, memberId: 0x8e9e_05c5_2164_694dn };

function both(revision: number, term: number): [Uint8Array, Uint8Array] {
  const encoder = new HeaderEncoder(IDS.clusterId, IDS.memberId);
  const expected = ResponseHeader.encode({ ...IDS, revision, raftTerm: term });
  const body = new Uint8Array([7, 8, 9]);
  const response = encoder.encodeResponse(revision, term, body);
  expect(response).toEqual(new Uint8Array([0x0a, expected.length, ...expected, ...body]));
  return [encoder.encode(revision, term), expected];
}

describe('HeaderEncoder', () => {
  it('matches the generated codec for every varint length', () => {
    for (let bits = 0; bits <= 53; bits++) {
      for (const n of [2 ** bits - 1, 2 ** bits]) {
        const value = Math.min(n, NUMBER_MAX);
        const [written, expected] = both(value, NUMBER_MAX - value);
        expect(written).toEqual(expected);
      }
    }
  });

  it(`matches the generated codec for random numbers (SEED=${seed})`, () => {
    const random = new Random(seed);
    for (let i = 0; i < 500; i++) {
      const [written, expected] = both(random.uint32() * random.below(2 ** 20), random.uint32());
      expect(written).toEqual(expected);
    }
  });
});
