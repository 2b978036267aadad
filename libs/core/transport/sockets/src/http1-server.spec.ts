import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { NO_PROBE } from '@conclave/base';
import { Http1Server } from './http1-server.js';
import { createInputScheduler } from './system-input.js';

test.each([
  ['POST', '/api/renew/a', ['exempt', 'handled', 'ended']],
  ['PUT', '/api/keys/a', ['queued', 'handled']],
])('%s %s is reported to the overload control as %j', async (method, path, expected) => {
  const events: string[] = [];
  const input = createInputScheduler(NO_PROBE);
  jest.spyOn(input, 'exemptStarted').mockImplementation(() => {
    events.push('exempt');
    return () => void events.push('ended');
  });
  jest.spyOn(input, 'submit').mockImplementation((_address, _kind, task) => {
    events.push('queued');
    task.run();
    return false;
  });
  const http = new Http1Server({
    input,
    handler(_request, response) {
      events.push('handled');
      response.end();
    },
  });
  const server = createServer((socket) => http.accept(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, { method });
  await new Promise<void>((resolve) => http.shutdown(0, resolve));
  server.close();
  expect(events).toEqual(expected);
});
