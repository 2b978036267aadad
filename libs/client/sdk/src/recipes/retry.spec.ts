/** Tests the error and the timing of each recipe when the cluster is unreachable. */
import { Status } from '@conclave/base';
import { Client, type ClientError, type ClientOptions, type WaitOptions } from '../index.js';
import { ScriptedEndpoints } from '../testing/scripted-channel.js';

beforeEach(() => void jest.useFakeTimers({ doNotFake: ['queueMicrotask'] }));
afterEach(() => void jest.useRealTimers());

function unreachable(mode: 'refused' | 'silent', options: ClientOptions = {}): Client {
  const endpoints = new ScriptedEndpoints();
  endpoints.reply = () =>
    mode === 'silent'
      ? 'silence'
      : { end: Status.UNAVAILABLE, text: 'connection refused', origin: 'unsent' };
  return new Client({ endpoints: 'a:1', dial: endpoints.dial, ...options });
}

async function failureOf(call: Promise<unknown>): Promise<object> {
  const start = performance.now();
  const failure = call.then(
    () => ({}),
    ({ code, message }: ClientError) => ({ code, message, afterMs: performance.now() - start }),
  );
  await jest.advanceTimersByTimeAsync(60_000);
  return failure;
}

type Call = (client: Client, options: Pick<WaitOptions, 'timeoutMs'> & object) => Promise<unknown>;

describe.each<[string, Call]>([
  ['acquire lock "a"', (client, options) => client.lock('a', options, () => {})],
  [
    'win election "a"',
    (client, options) => client.election('a').campaign('', { ...options, wait: false }),
  ],
  ['register "a"', (client, options) => client.register('a', '', options as object)],
])('%s', (action, call) => {
  const refused = 'the cluster is unavailable: connection refused';

  test('fails after the 5 s that it reports', async () => {
    expect(await failureOf(call(unreachable('refused'), {}))).toEqual({
      code: 'unavailable',
      message: `could not ${action} within 5000 ms: ${refused}`,
      afterMs: 5_000,
    });
  });

  test.each([300, 20_000])(
    'reports the outage when a timeoutMs of %d expires',
    async (timeoutMs) => {
      expect(await failureOf(call(unreachable('refused'), { timeoutMs }))).toEqual({
        code: 'timeout',
        message: `could not ${action} within ${timeoutMs} ms: ${refused}`,
        afterMs: timeoutMs,
      });
    },
  );

  test("waits for the client's timeout if that is longer and the server is silent", async () => {
    expect(await failureOf(call(unreachable('silent', { timeoutMs: 8_000 }), {}))).toEqual({
      code: 'timeout',
      message: `could not ${action} within 8000 ms: no response from the cluster`,
      afterMs: 8_000,
    });
  });
});

test('a campaign fails at an explicit timeoutMs', async () => {
  const leading = unreachable('refused')
    .election('a')
    .runAsLeader('', { timeoutMs: 300 }, () => {});
  expect(await failureOf(leading)).toMatchObject({ code: 'timeout', afterMs: 300 });
});

test.each<[string, Call]>([
  ['follow', (client, options) => client.follow('a', options).next()],
  ['values', (client, options) => client.key('a').values(options).next()],
  ['observe', (client, options) => client.election('a').observe(options).next()],
  ['put with a ttl', (client, options) => client.kv.put('a', '', { ...options, ttl: 5 })],
])('%s applies timeoutMs to its first request', async (_name, call) => {
  expect(await failureOf(call(unreachable('silent'), { timeoutMs: 300 }))).toMatchObject({
    code: 'timeout',
    afterMs: 300,
  });
});

test('a registration whose write is denied rejects at once', async () => {
  const endpoints = new ScriptedEndpoints();
  endpoints.reply = ({ method }) =>
    method.endsWith('/Put') ? { end: Status.PERMISSION_DENIED } : { response: { ID: 1n, TTL: 15 } };
  const client = new Client({ endpoints: 'a:1', dial: endpoints.dial });
  expect(await failureOf(client.register('a', ''))).toMatchObject({
    code: 'permission-denied',
    afterMs: 0,
  });
});

test("an aborted register() rejects with the signal's reason", async () => {
  const control = new AbortController();
  const registering = unreachable('silent').register('a', '', { signal: control.signal });
  setTimeout(() => control.abort(new Error('shutting down')), 100);
  expect(await failureOf(registering)).toMatchObject({ message: 'shutting down', afterMs: 100 });
});
