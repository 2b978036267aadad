import { EventEmitter, once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { Status, type TicketHolder, UNCOUNTED_REQUESTS, UNCOUNTED_TICKET } from '@conclave/base';
import { BodyReader } from './body-reader.js';

test.each([
  ['is admitted', (holder: TicketHolder) => holder.admitted(), 'body'],
  ['is refused', (holder: TicketHolder) => holder.abort(Status.RESOURCE_EXHAUSTED, ''), 'too-many'],
  [
    'loses its client',
    (_: TicketHolder, response: EventEmitter) => response.emit('close'),
    'closed',
  ],
])('a body that ends while it waits has one outcome if it %s', async (_name, act, expected) => {
  const holders: TicketHolder[] = [];
  const ticket = (_method: string, holder: TicketHolder) => {
    holders.push(holder);
    return { ...UNCOUNTED_TICKET, admits: (bytes: number) => bytes === 0 };
  };
  const memory = {
    isPlentiful: false,
    unreadBytesMax: 0,
    account: () => ({ ...UNCOUNTED_REQUESTS.account(), ticket }),
  };
  const req = Object.assign(new Readable({ read() {} }), { headers: {} });
  req.push('body');
  req.push(null);
  const response = Object.assign(new EventEmitter(), { req });
  const outcomes: string[] = [];
  new BodyReader({ bodyBytesMax: 100, bodyMs: 60_000 }, memory).read(
    response as unknown as ServerResponse,
    (body) => outcomes.push(String(body)),
    () => outcomes.push('closed'),
  );
  await once(req, 'close');
  expect(outcomes).toEqual([]);
  act(holders[0] as TicketHolder, response);
  response.emit('close');
  expect(outcomes).toEqual([expected]);
});
