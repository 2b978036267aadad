import { MetadataInterner } from './metadata.js';

test('returns one object for equal metadata, and correct contents after eviction', () => {
  const shared = new MetadataInterner();
  const kind = (n: number) => shared.intern(new Map([['client-api-version', `3.${n}`]]));
  const first = kind(0);
  expect(kind(0)).toBe(first);
  expect(kind(1)).not.toBe(first);
  expect(shared.intern(new Map([['token', '3.0']]))).not.toBe(first);
  for (let n = 1; n < 40; n++) expect([...kind(n).values()]).toEqual([`3.${n}`]);
  expect([...kind(0)]).toEqual([...first]);
});
