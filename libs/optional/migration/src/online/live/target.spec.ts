import { CLIENT_MEMORY_FULL, encodeUtf8 } from '@conclave/base';
import { Event, EventType, KeyValue, WatchResponse } from '@conclave/wire';
import { mayRetryTransfer } from '../remote-cluster.js';
import { SourceCompactedError, revisionsOf } from './target.js';

function change(type: EventType, key: string, modRevision: number): Event {
  const version = type === EventType.PUT ? 1 : 0;
  const kv = KeyValue.create({ key: encodeUtf8(key), modRevision, version });
  return { type, kv, prevKv: null };
}

async function read(...responses: Partial<WatchResponse>[]): Promise<string[]> {
  const found: string[] = [];
  async function* all(): AsyncGenerator<WatchResponse> {
    for (const response of responses) yield await Promise.resolve(WatchResponse.create(response));
  }
  for await (const revisions of revisionsOf(all())) {
    const texts = revisions.map(({ main, versions }) => {
      return `${main}: ${versions.map(({ kv, sub }) => `${sub}${String(kv?.key)}`).join(' ')}`;
    });
    found.push(texts.join('; '));
  }
  return found;
}

const [a, b, c] = ['a', 'b', 'c'].map((key) => String(encodeUtf8(key)));

test('numbers the changes within each revision', async () => {
  const first = [change(EventType.PUT, 'a', 5), change(EventType.DELETE, 'b', 5)];
  const backOff = [change(EventType.PUT, 'c', 5), change(EventType.PUT, 'a', 6)];
  expect(await read({ events: [...first, ...backOff] }, {})).toEqual([
    `5: 0${a} 1${b} 2${c}; 6: 0${a}`,
    '',
  ]);
});

test('fails if the source has compacted revisions that were not yet read', async () => {
  await expect(read({ canceled: true, compactRevision: 9 })).rejects.toThrow(SourceCompactedError);
  expect(await read({ canceled: true })).toEqual([]);
});

test('a source without memory for the watch is retried after a pause', async () => {
  const refused = read({ canceled: true, cancelReason: CLIENT_MEMORY_FULL });
  expect(await refused.catch(mayRetryTransfer)).toBe(true);
});
