/** The ledger must report each way in which a store can differ from its acknowledged puts. */
import { WriteLedger } from '../testing/cluster/write-ledger.js';

const STORED = { key: 'a', value: '1', version: 1, modRevision: 7 };

test.each([
  [7, {}, []],
  [7, { key: 'b' }, ['a is lost']],
  [7, { value: '2' }, ['a has a wrong value']],
  [7, { version: 2 }, ['a was applied 2 times']],
  [7, { modRevision: 8 }, ['a is at 8, acknowledged at 7']],
  [undefined, { version: 2 }, []],
  [undefined, { key: 'b' }, ['a is lost']],
  [undefined, { value: '2' }, ['a has a wrong value']],
])('a put at revision %s that is stored with %j gives %j', async (revision, change, expected) => {
  const ledger = new WriteLedger();
  ledger.record('a', '1', revision);
  expect(await ledger.violations(async () => [{ ...STORED, ...change }])).toEqual(expected);
});

test('a put that is acknowledged during a check counts from the next, until it is forgotten', async () => {
  const ledger = new WriteLedger();
  ledger.record('a', '1');
  const readDuringPut = async () => {
    ledger.record('b', '2');
    return [STORED];
  };
  expect(await ledger.violations(readDuringPut)).toEqual([]);
  expect(await ledger.violations(async () => [STORED])).toEqual(['b is lost']);
  ledger.forgetAfter(1);
  expect(await ledger.violations(async () => [])).toEqual(['a is lost']);
});
