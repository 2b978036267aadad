import {
  Status,
  WRITE_ID,
  parseWriteId,
  readWriteTrailer,
  writeIdNotCurrent,
} from '@conclave/base';
import { ClusterService, KvService, MemberRemoveRequest, PutRequest } from '@conclave/wire';
import { type ScriptedReply, ScriptedEndpoints } from '../testing/scripted-channel.js';
import { Caller } from './caller.js';
import { Channels } from './channels.js';

const OK = { response: {} };
const LOST = { end: Status.UNAVAILABLE, text: 'reset', origin: 'lost' } as const;
const UNKNOWN_METHOD = { end: Status.UNIMPLEMENTED, text: 'unknown method' } as const;
const CLUSTER_MS = 0xabc_0000_0000;
const EXPIRED = { end: Status.FAILED_PRECONDITION, text: writeIdNotCurrent(CLUSTER_MS) } as const;

let endpoints: ScriptedEndpoints;
let caller: Caller;

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['queueMicrotask', 'nextTick'] });
  endpoints = new ScriptedEndpoints();
  const settings = { timeoutMs: 5_000, maxAttemptsPerEndpoint: Infinity, exactlyOnce: true };
  const channels = new Channels(['a', 'b'], endpoints.dial);
  caller = new Caller(channels, { ...settings, metadata: null, logIn: null });
});
afterEach(() => jest.useRealTimers());

function replyInTurn(...replies: ScriptedReply[]): void {
  endpoints.reply = () => replies.shift() ?? OK;
}

const put = (): Promise<unknown> => caller.call(KvService.put, PutRequest.create());
const sent = (): string[] =>
  endpoints.calls.map(({ url, method }) => `${url} ${method.split('/')[2]}`);
const ids = (): string[] => endpoints.calls.map(({ metadata }) => metadata.get(WRITE_ID) ?? '');

test('repeats a lost write with its ID, and releases the ID afterward', async () => {
  replyInTurn(LOST);
  await put();
  await Promise.all([put(), put()]);
  expect(sent()).toEqual(['a PutOnce', 'b PutOnce', 'b PutOnce', 'b PutOnce']);
  const positions = endpoints.calls.map(({ message }) => readWriteTrailer(message as Uint8Array));
  expect(positions.map((one) => `${one?.sequence}/${one?.lowest}`).join()).toBe('1/1,1/1,2/2,3/2');
  expect([...new Set(ids())].map(parseWriteId)).toMatchObject([{ position: null }]);
});

test.each([
  ['a server', UNKNOWN_METHOD],
  ['a proxy', { end: Status.PERMISSION_DENIED, text: 'RBAC: access denied' }],
])('sends ordinary writes for a minute after %s has rejected the method', async (_name, reply) => {
  replyInTurn(reply, OK, LOST);
  await put();
  await expect(put()).rejects.toMatchObject({ outcomeUnknown: true });
  caller.channels.prefer('a');
  await jest.advanceTimersByTimeAsync(60_001);
  await put();
  expect(sent()).toEqual(['a PutOnce', 'a Put', 'a Put', 'a PutOnce']);
});

test('never repeats a lost write without its ID', async () => {
  replyInTurn(LOST, UNKNOWN_METHOD, UNKNOWN_METHOD, UNKNOWN_METHOD);
  const error = put().catch((reason: unknown) => reason);
  await jest.advanceTimersByTimeAsync(100);
  expect(await error).toMatchObject({ code: 'unavailable', outcomeUnknown: true });
  expect(sent()).toEqual(['a PutOnce', 'b PutOnce', 'b PutOnce', 'a PutOnce']);
});

test("starts a new session at the cluster's time, unless the write may have been applied", async () => {
  replyInTurn(EXPIRED, OK, LOST, EXPIRED);
  await put();
  expect(ids()[1]).toMatch(/^0abc0000-0000-7/);
  await expect(put()).rejects.toMatchObject({ code: 'unavailable', outcomeUnknown: true });
  expect(sent()).toHaveLength(4);
});

test('sends an ordinary write if every new session is rejected', async () => {
  replyInTurn(EXPIRED, EXPIRED, EXPIRED);
  await put();
  expect(sent()).toEqual(['a PutOnce', 'a PutOnce', 'a PutOnce', 'a Put']);
});

test('moves a write from a frozen endpoint within 3 s, every time', async () => {
  for (const frozen of ['a', 'b', 'a']) {
    endpoints.reply = ({ url }) => (url === frozen ? 'silence' : OK);
    const done = jest.fn();
    void put().then(done);
    await jest.advanceTimersByTimeAsync(2_900);
    expect(done).toHaveBeenCalled();
  }
});

test('leaves a slow write at an endpoint that responds to health checks', async () => {
  endpoints.reply = ({ method }) => (method.endsWith('Check') ? OK : 'silence');
  const error = put().catch((reason: unknown) => reason);
  await jest.advanceTimersByTimeAsync(4_999);
  expect(sent().filter((call) => !call.endsWith('Check'))).toEqual(['a PutOnce']);
  await jest.advanceTimersByTimeAsync(100);
  expect(await error).toMatchObject({ code: 'timeout', outcomeUnknown: true });
});

test("adds no ID to a membership change, or to a write with the application's own", async () => {
  await caller.call(ClusterService.memberRemove, MemberRemoveRequest.create());
  await caller.call(KvService.put, PutRequest.create(), { metadata: { [WRITE_ID]: 'own' } });
  expect([sent(), ids()]).toEqual([
    ['a MemberRemove', 'a Put'],
    ['', 'own'],
  ]);
});
