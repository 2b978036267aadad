import { encodeScope, mayBeSameStream } from './stream-scope.js';

const OWN = { prefix: 'conclave', domain: 'hub' };

test.each([
  ['the same domain and prefix', OWN, true],
  ['another domain', { ...OWN, domain: 'edge' }, false],
  ['no domain', { ...OWN, domain: '' }, true],
  ['no domain and another prefix', { prefix: 'edge', domain: '' }, false],
])('a stream with %s', (_name, other, isSame) => {
  expect(mayBeSameStream(OWN, encodeScope(other))).toBe(isSame);
  expect(mayBeSameStream(other, encodeScope(OWN))).toBe(isSame);
});
