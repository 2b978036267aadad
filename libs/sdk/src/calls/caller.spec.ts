import {
  context,
  type ContextManager,
  createContextKey,
  propagation,
  ROOT_CONTEXT,
  type TextMapPropagator,
} from '@opentelemetry/api';
import { Status } from '@conclave/base';
import { AuthService, KvService, PutRequest, RangeRequest } from '@conclave/wire';
import { type Asked, type Scripted, ScriptedEndpoints } from '../testing/scripted-channel.js';
import { Caller, type CallerSettings } from './caller.js';
import { Channels } from './channels.js';

const UNSENT = { end: Status.UNAVAILABLE, text: 'refused', origin: 'unsent' } as const;
const LOST = { end: Status.UNAVAILABLE, text: 'reset', origin: 'lost' } as const;
const REQUEST = RangeRequest.create();
const WRITE = PutRequest.create();

let endpoints: ScriptedEndpoints;
let caller: Caller;

function callerWith(settings: Partial<CallerSettings>, urls = ['a', 'b', 'c']): Caller {
  endpoints = new ScriptedEndpoints();
  return new Caller(new Channels(urls, endpoints.dial), {
    timeoutMs: 5_000,
    maxAttemptsPerEndpoint: Infinity,
    metadata: null,
    logIn: null,
    ...settings,
  });
}

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['queueMicrotask', 'nextTick'] });
  caller = callerWith({});
});

afterEach(() => jest.useRealTimers());

const only =
  (url: string, otherwise: Scripted) =>
  (asked: Asked): Scripted =>
    asked.url === url ? { answer: {} } : otherwise;

test('fails over an unsent write, and then prefers the endpoint that responded', async () => {
  endpoints.answer = only('c', UNSENT);
  await caller.ask(KvService.put, WRITE);
  await caller.ask(KvService.put, WRITE);
  expect(endpoints.urls).toEqual(['a', 'b', 'c', 'c']);
});

test('does not retry a write that may have been received, and sets outcomeUnknown', async () => {
  endpoints.answer = only('b', LOST);
  await expect(caller.ask(KvService.put, WRITE)).rejects.toMatchObject({
    code: 'unavailable',
    outcomeUnknown: true,
    endpoint: 'a',
  });
  // The next request starts at the next endpoint.
  await caller.ask(KvService.put, WRITE);
  expect(endpoints.urls).toEqual(['a', 'b']);
});

test('retries a read that may have been received', async () => {
  endpoints.answer = only('b', LOST);
  await caller.ask(KvService.range, REQUEST);
  expect(endpoints.urls).toEqual(['a', 'b']);
});

test('does not retry a request that the server rejected', async () => {
  endpoints.answer = () => ({ end: Status.INVALID_ARGUMENT, text: 'etcdserver: no' });
  await expect(caller.ask(KvService.range, REQUEST)).rejects.toMatchObject({
    code: 'invalid-argument',
    message: 'etcdserver: no',
    outcomeUnknown: false,
  });
  expect(endpoints.urls).toEqual(['a']);
});

test('backs off exponentially between rounds until the timeout', async () => {
  endpoints.answer = () => UNSENT;
  const begun = performance.now();
  const fault = caller.ask(KvService.put, WRITE).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(5_000);
  expect(await fault).toMatchObject({
    code: 'unavailable',
    outcomeUnknown: false,
    message: 'no response from any of 3 endpoints within 5000 ms: refused',
  });
  expect(performance.now() - begun).toBeLessThanOrEqual(5_000);
  // The delays are 50, 100, 200, 400 and 800 ms, then 1 s, each reduced by up to 50% jitter.
  expect(endpoints.urls.length / 3).toBeGreaterThanOrEqual(8);
  expect(endpoints.urls.length / 3).toBeLessThanOrEqual(14);
});

test('reports the earlier connection error if a retry times out', async () => {
  endpoints.answer = () => (endpoints.asked.length > 3 ? 'silence' : UNSENT);
  const fault = caller.ask(KvService.range, REQUEST).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(5_000);
  expect(await fault).toMatchObject({
    code: 'timeout',
    message: 'no response from any of 3 endpoints within 5000 ms: refused',
  });
});

test('divides the timeout among the endpoints only for idempotent requests', async () => {
  endpoints.answer = only('b', 'silence');
  const read = caller.ask(KvService.range, REQUEST);
  await jest.advanceTimersByTimeAsync(5_000 / 3 + 1);
  await read;
  expect(endpoints.urls).toEqual(['a', 'b']);
  endpoints.answer = () => 'silence';
  const write = caller.ask(KvService.put, WRITE).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(5_000);
  expect(await write).toMatchObject({ code: 'timeout', outcomeUnknown: true });
  expect(endpoints.asked.at(-1)?.timeoutMs).toBe(5_000);
});

test('shares one login between requests, and replaces a rejected token once per request', async () => {
  let token = 1;
  const logIn = async (by: Caller): Promise<string> =>
    (await by.ask(AuthService.authenticate, { name: '', password: '' }, {}, { isAnonymous: true }))
      .token;
  caller = callerWith({ logIn }, ['a']);
  endpoints.answer = ({ method, metadata }) => {
    if (method === AuthService.authenticate.path) return { answer: { token: `t${token}` } };
    const isGood = metadata.get('token') === `t${token}`;
    return isGood ? { answer: {} } : { end: Status.UNAUTHENTICATED, text: 'invalid auth token' };
  };
  const logins = (): number =>
    endpoints.asked.filter(({ method }) => method === AuthService.authenticate.path).length;
  const several = (): Promise<unknown> =>
    Promise.all([1, 2, 3].map(() => caller.ask(KvService.put, WRITE)));
  await several();
  expect(logins()).toBe(1);
  token++;
  await several();
  expect(logins()).toBe(2);
  endpoints.answer = ({ method }) =>
    method === AuthService.authenticate.path
      ? { answer: { token: 'x' } }
      : { end: Status.UNAUTHENTICATED, text: 'invalid auth token' };
  await expect(caller.ask(KvService.put, WRITE)).rejects.toMatchObject({ code: 'unauthenticated' });
  expect(logins()).toBe(3);
});

test('calls the metadata callback for each request', async () => {
  let span = 0;
  caller = callerWith({ metadata: () => ({ traceparent: `${++span}` }) });
  await caller.ask(KvService.put, WRITE);
  await caller.ask(KvService.put, WRITE, { metadata: new Map([['x', 'y']]) });
  expect(endpoints.asked.map(({ metadata }) => [...metadata])).toEqual([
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
  caller = callerWith({ metadata: () => ({ x: 'y' }) });
  await caller.ask(KvService.put, WRITE);
  context.setGlobalContextManager(manager);
  propagation.setGlobalPropagator(propagator);
  try {
    await caller.ask(KvService.put, WRITE);
  } finally {
    context.disable();
    propagation.disable();
  }
  expect(endpoints.asked.map(({ metadata }) => [...metadata])).toEqual([
    [['x', 'y']],
    [
      ['traceparent', '00-1-2-01'],
      ['x', 'y'],
    ],
  ]);
});

test('rejects a timeoutMs of NaN', async () => {
  const asking = caller.ask(KvService.put, WRITE, { timeoutMs: Number('soon') });
  await expect(asking).rejects.toMatchObject({ code: 'invalid-argument' });
});

test('ignores changes to the metadata map after the request has started', async () => {
  const metadata = new Map([['x', '1']]);
  const asking = caller.ask(KvService.put, WRITE, { metadata });
  metadata.set('x', '2');
  await asking;
  expect([...(endpoints.asked[0]?.metadata ?? [])]).toEqual([['x', '1']]);
});

test('sets outcomeUnknown for a lost write, regardless of its status or retries', async () => {
  endpoints.answer = () => ({ end: Status.INTERNAL, text: 'no trailers', origin: 'lost' });
  await expect(caller.ask(KvService.put, WRITE)).rejects.toMatchObject({ outcomeUnknown: true });
  endpoints.answer = () => LOST;
  const again = caller.ask(KvService.put, WRITE, { timeoutMs: 100 }, { isRepeatable: true });
  const fault = again.catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(100);
  expect(await fault).toMatchObject({ code: 'unavailable', outcomeUnknown: true });
});

test('times out a request while the login is pending', async () => {
  caller = callerWith({ logIn: () => new Promise(() => {}) });
  const fault = caller.ask(KvService.put, WRITE, { timeoutMs: 50 }).catch((error) => error);
  await jest.advanceTimersByTimeAsync(50);
  expect(await fault).toMatchObject({
    code: 'timeout',
    outcomeUnknown: false,
    message: 'could not authenticate within 50 ms',
  });
});

test('retries on the new endpoints after they are replaced', async () => {
  endpoints.answer = only('z', UNSENT);
  const asking = caller.ask(KvService.range, REQUEST, { timeoutMs: Infinity });
  caller.channels.use(['z']);
  await jest.advanceTimersByTimeAsync(50);
  await asking;
  expect(endpoints.urls).toEqual(['a', 'b', 'c', 'z']);
});

test('fails a request if a channel throws during failover', async () => {
  endpoints.answer = ({ url }) => {
    if (url === 'b') throw new Error('no such certificate');
    return UNSENT;
  };
  await expect(caller.ask(KvService.range, REQUEST)).rejects.toThrow('no such certificate');
});

test('close() immediately rejects requests that are backing off or waiting for a login', async () => {
  endpoints.answer = () => UNSENT;
  const waiting = caller.ask(KvService.range, REQUEST, { timeoutMs: Infinity });
  const fault = waiting.catch((error: unknown) => error);
  while (jest.getTimerCount() === 0) await Promise.resolve();
  caller.close();
  expect(await fault).toMatchObject({ code: 'closed' });
  expect(jest.getTimerCount() + caller.closers.size).toBe(0);
  caller = callerWith({ logIn: () => new Promise(() => {}) });
  const login = caller.ask(KvService.range, REQUEST, { timeoutMs: Infinity });
  caller.close();
  await expect(login).rejects.toMatchObject({ code: 'closed' });
});
