import { encodeUtf8 } from '@conclave/base';
import { Author, AuthorsResponse } from '@conclave/wire';
import { authorAddress, authorName, describeChange, fetchAuthors } from './authors.js';

const author = (fields: Partial<Author>): Author => Author.create({ timeMs: 1, ...fields });

test('distinguishes created, changed, deleted and expired keys', () => {
  expect(describeChange(author({ version: 1 }))[0]).toBe('created');
  expect(describeChange(author({ version: 2 }))[0]).toBe('changed');
  expect(describeChange(author({ deleted: true }))[0]).toBe('deleted');
  expect(describeChange(author({ deleted: true, method: 'LeaseExpire' }))[0]).toBe('expired');
});

test('names the author, or reports it as anonymous or unknown', () => {
  expect(authorName(author({ user: 'ann' }))).toBe('ann');
  expect(authorName(author({}))).toBe('anonymous');
  expect(authorName(author({ timeMs: 0 }))).toBe('');
  expect(authorName(author({ method: 'LeaseExpire' }))).toBe('lease expiry');
});

test('includes the gateway in the address', () => {
  expect(authorAddress(author({ address: '10.0.0.7' }))).toBe('10.0.0.7');
  expect(authorAddress(author({ address: '10.0.0.7', gateway: 'g1' }))).toBe(
    '10.0.0.7 via gateway g1',
  );
  expect(authorAddress(author({ gateway: 'g1' }))).toBe('via gateway g1');
  expect(authorAddress(author({}))).toBe('');
});

test.each([
  [[false], 1],
  [[true, false], 2],
  [[true, true, false], 2],
])('retries a partial response once (%j)', async (partial, times) => {
  const requests: unknown[] = [];
  const request = (_method: unknown, question: unknown): Promise<unknown> => {
    requests.push(question);
    return Promise.resolve(
      AuthorsResponse.create({ partial: partial[requests.length - 1] ?? false }),
    );
  };
  const question = { key: encodeUtf8('a') };
  const response = await fetchAuthors({ request } as never, question);
  expect(requests).toEqual(Array.from({ length: times }, () => question));
  expect(response.partial).toBe(partial[times - 1]);
});
