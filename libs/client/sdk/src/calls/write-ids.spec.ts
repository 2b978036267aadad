import {
  Status,
  WRITE_ID,
  WRITE_ID_UNSUPPORTED,
  parseWriteId,
  readWriteTrailer,
  writeIdNotCurrent,
} from '@conclave/base';
import {
  ClusterService,
  EtcdError,
  KvService,
  MemberRemoveRequest,
  PutRequest,
} from '@conclave/wire';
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
  [60, 'a server', UNKNOWN_METHOD],
  [60, 'a proxy', { end: Status.PERMISSION_DENIED, text: 'RBAC: access denied' }],
  [1, 'a new cluster', { end: Status.UNIMPLEMENTED, text: WRITE_ID_UNSUPPORTED }],
])('sends ordinary writes for %i s after %s has rejected an ID', async (seconds, _name, reply) => {
  replyInTurn(reply, OK, LOST);
  await put();
  await jest.advanceTimersByTimeAsync(seconds * 1_000 - 1);
  await expect(put()).rejects.toMatchObject({ outcomeUnknown: true });
  caller.channels.prefer('a');
  await jest.advanceTimersByTimeAsync(2);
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

test("reports an unknown outcome for a timeout that etcd's gRPC proxy returns as UNKNOWN", async () => {
  replyInTurn(UNKNOWN_METHOD, { end: Status.UNKNOWN, text: EtcdError.TIMEOUT_LEADER_FAILED });
  await expect(put()).rejects.toMatchObject({ code: 'unavailable', outcomeUnknown: true });
});

test("logs in again if etcd's gRPC proxy returns an invalid token as UNKNOWN", async () => {
  const tokens = ['first', 'second'];
  const logIn = (): Promise<string> => Promise.resolve(tokens.shift() as string);
  caller = new Caller(caller.channels, { ...caller.settings, logIn });
  replyInTurn({ end: Status.UNKNOWN, text: EtcdError.BAD_TOKEN });
  await put();
  expect(endpoints.calls.map(({ metadata }) => metadata.get('token'))).toEqual(['first', 'second']);
});
