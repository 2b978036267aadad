import { encodeUtf8 } from '@conclave/base';
import { AuthorsResponse } from '@conclave/wire';
import { fetchAuthors } from './fetch-authors.js';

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
