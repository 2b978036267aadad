import type { ConfiguredMembers } from '@conclave/recovery';
import { type PublisherStatus, combinedStatus } from '../client/membership-publisher.js';
import { combineSources } from './combine-sources.js';

const DOWN = new Error('connection refused');
const PARTIAL: ConfiguredMembers = { members: [], isComplete: false };
const FULL: ConfiguredMembers = { members: [], isComplete: true };
const PUBLISHED: ConfiguredMembers = { ...FULL, publishedId: 1n };

function resolve(...results: (ConfiguredMembers | Error)[]): Promise<ConfiguredMembers> {
  const sources = results.map((result) => ({
    resolve: () => (result instanceof Error ? Promise.reject(result) : Promise.resolve(result)),
    close() {},
  }));
  return combineSources(sources).resolve();
}

test('a service that knows the cluster takes precedence over one that would bootstrap', async () => {
  expect(await resolve(DOWN, PARTIAL, FULL, PUBLISHED)).toBe(PUBLISHED);
  expect(await resolve(DOWN, PARTIAL, FULL)).toBe(FULL);
  expect(await resolve(DOWN, PARTIAL)).toBe(PARTIAL);
  await expect(resolve(DOWN, new Error('other'))).rejects.toBe(DOWN);
});

test('publishing fails if no service is reachable, or if any has another problem', () => {
  const down: PublisherStatus = { state: 'failing', cause: 'unreachable', sinceMs: 1 };
  const conflict: PublisherStatus = { ...down, cause: 'conflict' };
  const published: PublisherStatus = { state: 'published' };
  expect(combinedStatus([down, published])).toBe(published);
  expect(combinedStatus([down, down])).toBe(down);
  expect(combinedStatus([published, conflict])).toBe(conflict);
});

test('the limit of any service applies', async () => {
  expect(await resolve(PUBLISHED, { ...FULL, votersMax: 3 })).toEqual({
    ...PUBLISHED,
    votersMax: 3,
  });
});
