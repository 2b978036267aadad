import { Event, KeyValue, WatchResponse } from '@conclave/wire';
import { WatchCounter } from './fan-out.js';

test('counts created watchers and events, whatever the values contain', () => {
  const counter = new WatchCounter();
  const event = Event.create({ kv: KeyValue.create({ value: Buffer.alloc(300, 0x5a) }) });
  for (const fields of [{ created: true, watchId: 100_000 }, { events: [event, event] }]) {
    counter.count(WatchResponse.encode(WatchResponse.create(fields)));
  }
  expect(counter).toMatchObject({ created: 1, events: 2 });
});
