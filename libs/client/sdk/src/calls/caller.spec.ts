import {
  context,
  type ContextManager,
  createContextKey,
  propagation,
  ROOT_CONTEXT,
  type TextMapPropagator,
} from '@opentelemetry/api';
import { Status } from '@conclave/base';
import { useOwnFakeTimers } from '@conclave/testkit/fake-timers';
import { AuthService, EtcdError, KvService, PutRequest, RangeRequest } from '@conclave/wire';
import { errorFromStatus } from '../client-error.js';
import {
  type RecordedCall,
  type ScriptedReply,
  ScriptedEndpoints,
} from '../testing/scripted-channel.js';
import { Caller, type CallerSettings } from './caller.js';
import { Channels } from './channels.js';

const UNSENT = { end: Status.UNAVAILABLE, text: 'refused', origin: 'unsent' } as const;
const LOST = { end: Status.UNAVAILABLE, text: 'reset', origin: 'lost' } as const;
const REQUEST = RangeRequest.create();
const WRITE = PutRequest.create();

let endpoints: ScriptedEndpoints;
let caller: Caller;

function createCaller(settings: Partial<CallerSettings>, urls = ['a', 'b', 'c']): Caller {
  endpoints = new ScriptedEndpoints();
  return new Caller(new Channels(urls, endpoints.dial), {
    timeoutMs: 5_000,
    maxAttemptsPerEndpoint: Infinity,
    exactlyOnce: false,
    metadata: null,
    logIn: null,
    ...settings,
  });
}

beforeEach(() => {
  useOwnFakeTimers({ doNotFake: ['queueMicrotask', 'nextTick'] });
  caller = createCaller({});
});

afterEach(() => jest.useRealTimers());

const respondOnlyAt =
  (url: string, otherwise: ScriptedReply) =>
  (call: RecordedCall): ScriptedReply =>
    call.url === url ? { response: {} } : otherwise;

test('fails over an unsent write, and then prefers the endpoint that responded', async () => {
  endpoints.reply = respondOnlyAt('c', UNSENT);
  await caller.call(KvService.put, WRITE);
  await caller.call(KvService.put, WRITE);
  expect(endpoints.urls).toEqual(['a', 'b', 'c', 'c']);
});

test('does not retry a write that may have been received, and sets outcomeUnknown', async () => {
  endpoints.reply = respondOnlyAt('b', LOST);
  await expect(caller.call(KvService.put, WRITE)).rejects.toMatchObject({
    code: 'unavailable',
    outcomeUnknown: true,
    endpoint: 'a',
  });
  // The next request starts at the next endpoint.
  await caller.call(KvService.put, WRITE);
  expect(endpoints.urls).toEqual(['a', 'b']);
});

test('moves a write from a learner to another endpoint, if there is one', async () => {
  const reply = respondOnlyAt('b', {
    end: Status.FAILED_PRECONDITION,
    text: EtcdError.NOT_FOR_LEARNER,
  });
  endpoints.reply = reply;
  await caller.call(KvService.put, WRITE);
  expect(endpoints.urls).toEqual(['a', 'b']);
  caller = createCaller({}, ['a']);
  endpoints.reply = reply;
  await expect(caller.call(KvService.put, WRITE)).rejects.toThrow('not supported for learner');
});

test('retries a read that may have been received', async () => {
  endpoints.reply = respondOnlyAt('b', LOST);
  await caller.call(KvService.range, REQUEST);
  expect(endpoints.urls).toEqual(['a', 'b']);
});

test('does not retry a request that the server rejected', async () => {
  endpoints.reply = () => ({ end: Status.INVALID_ARGUMENT, text: 'etcdserver: no' });
  await expect(caller.call(KvService.range, REQUEST)).rejects.toMatchObject({
    code: 'invalid-argument',
    message: 'etcdserver: no',
    outcomeUnknown: false,
  });
  expect(endpoints.urls).toEqual(['a']);
});

test('backs off exponentially between rounds until the timeout', async () => {
  endpoints.reply = () => UNSENT;
  const startedAt = performance.now();
  const failure = caller.call(KvService.put, WRITE).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(5_000);
  expect(await failure).toMatchObject({
    code: 'unavailable',
    outcomeUnknown: false,
    message: 'no response from any of 3 endpoints within 5000 ms: refused',
  });
  expect(performance.now() - startedAt).toBeLessThanOrEqual(5_000);
  // The delays are 50, 100, 200, 400 and 800 ms, then 1 s, each reduced by up to 50% jitter.
  expect(endpoints.urls.length / 3).toBeGreaterThanOrEqual(8);
  expect(endpoints.urls.length / 3).toBeLessThanOrEqual(14);
});

test('reports the earlier connection error if a retry times out', async () => {
  endpoints.reply = () => (endpoints.calls.length > 3 ? 'silence' : UNSENT);
  const failure = caller.call(KvService.range, REQUEST).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(5_000);
  expect(await failure).toMatchObject({
    code: 'timeout',
    message: 'no response from any of 3 endpoints within 5000 ms: refused',
  });
});

test('divides the timeout among the endpoints only for idempotent requests', async () => {
  endpoints.reply = respondOnlyAt('b', 'silence');
  const read = caller.call(KvService.range, REQUEST);
  await jest.advanceTimersByTimeAsync(5_000 / 3 + 1);
  await read;
  expect(endpoints.urls).toEqual(['a', 'b']);
  endpoints.reply = () => 'silence';
  const write = caller.call(KvService.put, WRITE).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(5_000);
  expect(await write).toMatchObject({ code: 'timeout', outcomeUnknown: true });
  expect(endpoints.calls.find(({ method }) => method === KvService.put.path)?.timeoutMs).toBe(
    5_000,
  );
});

test('shares one login between requests, and replaces a rejected token once per request', async () => {
  let token = 1;
  const logIn = async (by: Caller): Promise<string> =>
    (await by.call(AuthService.authenticate, { name: '', password: '' }, {}, { isAnonymous: true }))
      .token;
  caller = createCaller({ logIn }, ['a']);
  endpoints.reply = ({ method, metadata }) => {
    if (method === AuthService.authenticate.path) return { response: { token: `t${token}` } };
    const isValid = metadata.get('token') === `t${token}`;
    return isValid ? { response: {} } : { end: Status.UNAUTHENTICATED, text: 'invalid auth token' };
  };
  const logins = (): number =>
    endpoints.calls.filter(({ method }) => method === AuthService.authenticate.path).length;
  const concurrentPuts = (): Promise<unknown> =>
    Promise.all([1, 2, 3].map(() => caller.call(KvService.put, WRITE)));
  await concurrentPuts();
  expect(logins()).toBe(1);
  token++;
  await concurrentPuts();
  expect(logins()).toBe(2);
  endpoints.reply = ({ method }) =>
    method === AuthService.authenticate.path
      ? { response: { token: 'x' } }
      : { end: Status.UNAUTHENTICATED, text: 'invalid auth token' };
  await expect(caller.call(KvService.put, WRITE)).rejects.toMatchObject({
    code: 'unauthenticated',
  });
  expect(logins()).toBe(3);
});

test('calls the metadata callback for each request', async () => {
  let span = 0;
  caller = createCaller({ metadata: () => new Map([['traceparent', `${++span}`]]) });
  await caller.call(KvService.put, WRITE);
  await caller.call(KvService.put, WRITE, { metadata: new Map([['x', 'y']]) });
  expect(endpoints.calls.map(({ metadata }) => [...metadata])).toEqual([
    [['traceparent', '1']],
    [
      ['traceparent', '2'],
      ['x', 'y'],
    ],
  ]);
});

test('propagates the active OpenTelemetry trace context', async () => {
  const key = createContextKey('span');
  const active = ROOT_CONTEXT.setValue(key, '00-1-2-01');
  const manager = { active: () => active, disable() {} } as unknown as ContextManager;
  const propagator = {
    inject: (from, carrier, setter) =>
      setter.set(carrier, 'Traceparent', String(from.getValue(key))),
  } as TextMapPropagator;
  caller = createCaller({ metadata: () => new Map([['x', 'y']]) });
  await caller.call(KvService.put, WRITE);
  context.setGlobalContextManager(manager);
  propagation.setGlobalPropagator(propagator);
  try {
    await caller.call(KvService.put, WRITE);
  } finally {
    context.disable();
    propagation.disable();
  }
  expect(endpoints.calls.map(({ metadata }) => [...metadata])).toEqual([
    [['x', 'y']],
    [
      ['traceparent', '00-1-2-01'],
      ['x', 'y'],
    ],
  ]);
});

test('rejects a timeoutMs of NaN', async () => {
  const pending = caller.call(KvService.put, WRITE, { timeoutMs: Number('soon') });
  await expect(pending).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('ignores changes to the metadata map after the request has started', async () => {
  const metadata = new Map([['x', '1']]);
  const pending = caller.call(KvService.put, WRITE, { metadata });
  metadata.set('x', '2');
  await pending;
  expect([...(endpoints.calls[0]?.metadata ?? [])]).toEqual([['x', '1']]);
});

test('sets outcomeUnknown for a lost write, regardless of its status or retries', async () => {
  endpoints.reply = () => ({ end: Status.INTERNAL, text: 'no trailers', origin: 'lost' });
  await expect(caller.call(KvService.put, WRITE)).rejects.toMatchObject({ outcomeUnknown: true });
  endpoints.reply = () => LOST;
  const again = caller.call(KvService.put, WRITE, { timeoutMs: 100 }, { isRepeatable: true });
  const failure = again.catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(100);
  expect(await failure).toMatchObject({ code: 'unavailable', outcomeUnknown: true });
});

test('times out a request while the login is pending', async () => {
  caller = createCaller({ logIn: () => new Promise(() => {}) });
  const failure = caller.call(KvService.put, WRITE, { timeoutMs: 50 }).catch((error) => error);
  await jest.advanceTimersByTimeAsync(50);
  expect(await failure).toMatchObject({
    code: 'timeout',
    outcomeUnknown: false,
    message: 'could not authenticate within 50 ms',
  });
});

test('retries on the new endpoints after they are replaced', async () => {
  endpoints.reply = respondOnlyAt('z', UNSENT);
  const pending = caller.call(KvService.range, REQUEST, { timeoutMs: Infinity });
  caller.channels.setUrls(['z']);
  await jest.advanceTimersByTimeAsync(50);
  await pending;
  expect(endpoints.urls).toEqual(['a', 'b', 'c', 'z']);
});

test('fails a request if a channel throws during failover', async () => {
  endpoints.reply = ({ url }) => {
    if (url === 'b') throw new Error('no such certificate');
    return UNSENT;
  };
  await expect(caller.call(KvService.range, REQUEST)).rejects.toThrow('no such certificate');
});

test('close() immediately rejects requests that are backing off or waiting for a login', async () => {
  endpoints.reply = () => UNSENT;
  const waiting = caller.call(KvService.range, REQUEST, { timeoutMs: Infinity });
  const failure = waiting.catch((error: unknown) => error);
  while (jest.getTimerCount() === 0) await Promise.resolve();
  caller.close();
  expect(await failure).toMatchObject({ code: 'closed' });
  expect(jest.getTimerCount() + caller.closers.size).toBe(0);
  caller = createCaller({ logIn: () => new Promise(() => {}) });
  const login = caller.call(KvService.range, REQUEST, { timeoutMs: Infinity });
  caller.close();
  await expect(login).rejects.toMatchObject({ code: 'closed' });
});

describe.each([Status.RESOURCE_EXHAUSTED, Status.UNKNOWN])(
  'too many requests (status %d)',
  (end) => {
    const rejection = { end, text: EtcdError.TOO_MANY_REQUESTS };

    test('is retried at different times, and never at once', async () => {
      endpoints.reply = () => rejection;
      const reads = Array.from({ length: 50 }, () => caller.call(KvService.range, REQUEST));
      await jest.advanceTimersByTimeAsync(20);
      expect(endpoints.calls).toHaveLength(50);
      const times = new Set<number>();
      endpoints.reply = () => {
        times.add(performance.now());
        return { response: {} };
      };
      await jest.advanceTimersByTimeAsync(100);
      await Promise.all(reads);
      expect(times.size).toBeGreaterThan(1);
    });

    test('of a login is not reported as invalid credentials, which would end watches', async () => {
      const error = errorFromStatus(end, rejection.text);
      caller = createCaller({ logIn: () => Promise.reject(error) });
      await expect(caller.call(KvService.range, REQUEST)).rejects.toBe(error);
    });

    test('is the result of a write that would otherwise overtake a later one', async () => {
      endpoints.reply = () => rejection;
      const results = Promise.allSettled([1, 2].map(() => caller.call(KvService.put, WRITE)));
      await jest.advanceTimersByTimeAsync(20);
      endpoints.reply = () => ({ response: {} });
      await jest.advanceTimersByTimeAsync(100);
      expect(await results).toMatchObject([
        { reason: { message: rejection.text, outcomeUnknown: false } },
        { status: 'fulfilled' },
      ]);
    });

    test('is the result after half of the timeout, with a known outcome', async () => {
      endpoints.reply = () => rejection;
      const result = caller.call(KvService.put, WRITE).catch((error: unknown) => error);
      await jest.advanceTimersByTimeAsync(2_510);
      expect(await result).toMatchObject({ message: rejection.text, outcomeUnknown: false });
      expect(endpoints.calls.length).toBeLessThan(10);
    });
  },
);
