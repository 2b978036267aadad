/** Calls that come whole have an entrance of their own; what they are told must not differ. */
import { Random, encodeUtf8 } from '@conclave/base';
import { seedOf } from '@conclave/testkit';
import { KvService, PutRequest, RangeRequest } from '@conclave/wire';
import { Bench, requestBytes } from '../testing/bench.js';
import { toldOpened, toldWhole } from '../testing/told.js';

const { put, range, deleteRange, txn } = KvService;
const NOTHING = new Uint8Array(0);

/** Right and wrong ones, on few keys. */
function request(random: Random): [method: string, body: Uint8Array] {
  const chance = (n: number): boolean => random.below(n) === 0;
  const key = chance(9) ? NOTHING : encodeUtf8(`k${random.below(6)}`);
  const rangeEnd = chance(3) ? encodeUtf8('k4') : NOTHING;
  const write = { key, value: chance(9) ? NOTHING : encodeUtf8('v'), prevKv: chance(3) };
  const asked = { ...write, ignoreValue: chance(9), lease: chance(9) ? 77n : 0n };
  const read = {
    key,
    rangeEnd,
    revision: chance(5) ? random.below(40) : 0,
    limit: random.below(3),
  };
  const more = { serializable: chance(3), countOnly: chance(5), sortOrder: random.below(4) };
  const puts = { request: { $case: 'requestPut', requestPut: PutRequest.create(write) } };
  const reads = {
    request: { $case: 'requestRange', requestRange: RangeRequest.create({ ...read, ...more }) },
  };
  switch (random.below(8)) {
    case 0:
      return [txn.path, requestBytes(txn.path, { success: chance(2) ? [puts] : [puts, puts] })];
    case 1:
      return [txn.path, requestBytes(txn.path, { success: [reads] })];
    case 2:
      return [deleteRange.path, requestBytes(deleteRange.path, { key, rangeEnd })];
    case 3:
      return [chance(2) ? put.path : range.path, Uint8Array.of(10, 200)];
    case 4:
    case 5:
      return [put.path, requestBytes(put.path, asked)];
    default:
      return [range.path, requestBytes(range.path, { ...read, ...more })];
  }
}

const seed = seedOf(process.env);

test(`a client is told the same as if its call had been opened (SEED=${seed})`, () => {
  const random = new Random(seed);
  const [whole, opened] = [new Bench(), new Bench()];
  const seen = new Set<string>();
  for (let i = 0; i < 3_000; i++) {
    const [method, body] = request(random);
    const answer = toldWhole(whole, method, body) ?? toldOpened(whole, method, body);
    expect(answer).toBe(toldOpened(opened, method, body));
    seen.add(answer.split(' ').slice(0, 4).join(' '));
  }
  expect(seen.size).toBeGreaterThan(10);
});
