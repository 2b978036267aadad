import { encodeUtf8 } from '@conclave/base';
import type { Client } from '@conclave/sdk';
import { ChangesRequest, ChangesResponse, KeyChange } from '@conclave/wire';
import { fetchChangedKeys, describeKeyChange } from './changed-keys.js';

const ALL = { prefix: encodeUtf8('a/'), fromRevision: 5, toRevision: 0 };

/** Returns the given pages in order, and records the requests. */
function fake(pages: readonly (readonly [keys: number, next: string])[]): {
  readonly client: Pick<Client, 'request'>;
  readonly requests: ChangesRequest[];
} {
  const requests: ChangesRequest[] = [];
  const request = (_method: unknown, fields: Partial<ChangesRequest>): Promise<unknown> => {
    const [keys, next] = pages[requests.length] ?? [0, ''];
    requests.push(ChangesRequest.create(fields));
    const changes = Array.from({ length: keys }, () => KeyChange.create());
    return Promise.resolve(
      ChangesResponse.create({ changes, next: encodeUtf8(next), toRevision: 9 }),
    );
  };
  return { client: { request } as Pick<Client, 'request'>, requests };
}

const { signal } = new AbortController();

test('skips empty pages, and reads all pages at one revision', async () => {
  const { client, requests } = fake([
    [0, 'k1'],
    [2, 'k2'],
    [1, ''],
  ]);
  const found = await fetchChangedKeys(client, ALL, 10, signal);
  expect([found.changes.length, found.hasMore]).toEqual([3, false]);
  expect(requests.map(({ toRevision, limit }) => [toRevision, limit])).toEqual([
    [0, 10],
    [9, 10],
    [9, 8],
  ]);
});

test('stops at the limit', async () => {
  const { client, requests } = fake([
    [3, 'k1'],
    [3, 'k2'],
  ]);
  const found = await fetchChangedKeys(client, ALL, 3, signal);
  expect([found.changes.length, found.hasMore, requests.length]).toEqual([3, true, 1]);
});

test('distinguishes created, deleted, changed and recreated keys', () => {
  const kind = (fields: Partial<KeyChange>): string =>
    describeKeyChange(KeyChange.create(fields))[0];
  expect(kind({ toRevision: 7 })).toBe('created');
  expect(kind({ fromRevision: 3 })).toBe('deleted');
  expect(kind({ fromRevision: 3, toRevision: 7 })).toBe('changed');
  expect(kind({ fromRevision: 3, toRevision: 7, recreated: true })).toBe('recreated');
});
