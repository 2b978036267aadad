/** The removal of leases after the writes that made them unnecessary. */
import { PlainBench } from '../testing/plain-bench.js';
import { ApiCaller } from './api-caller.js';

let bench: PlainBench;
afterEach(() => {
  jest.restoreAllMocks();
  return bench.close();
});

test('concurrent deletes remove the leases of their keys, and no others', async () => {
  bench = await PlainBench.start('member');
  const keys = Array.from({ length: 150 }, (_, i) => `/api/keys/k${i}`);
  const all = (lines: string[]) => bench.settle(Promise.all(lines.map((one) => bench.begin(one))));
  await all(keys.map((key) => `PUT ${key}?ttl=6000`));
  await all(keys.slice(1).map((key) => `DELETE ${key}`));
  await bench.until(() => bench.machine.leases.size === 1);
  expect(await bench.outcome('GET /api/keys/k0')).toBe('200');
});

test('an unfinished removal counts as an open request', async () => {
  bench = await PlainBench.start('member', { requestsMax: 1 });
  expect(await bench.outcome('PUT /api/keys/k?ttl=6000', { 'if-none-match': '*' })).toBe('201');
  const { readAsServer } = ApiCaller.prototype;
  let resume: (() => void) | undefined;
  jest.spyOn(ApiCaller.prototype, 'readAsServer').mockImplementation(async function (
    this: ApiCaller,
    ...args
  ) {
    if (args[0].name === 'LeaseTimeToLive') await new Promise<void>((done) => (resume = done));
    return readAsServer.apply(this, args);
  });
  expect(await bench.outcome('DELETE /api/keys/k')).toBe('204');
  await bench.until(() => resume !== undefined);
  expect(await bench.outcome('GET /api/keys/k')).toBe('429 too-many-requests');
  resume?.();
  await bench.until(() => bench.machine.leases.size === 0);
  bench.links.advance(200);
  expect(await bench.outcome('GET /api/keys/k')).toBe('404 key-not-found');
});
