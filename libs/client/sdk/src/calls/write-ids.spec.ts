import {
  Status,
  WRITE_ID,
  WRITE_ID_UNSUPPORTED,
  WRITE_TRAILER_BYTES,
  parseWriteId,
  readWriteTrailer,
  writeIdNotCurrent,
} from '@conclave/base';
import {
  ClusterService,
  EtcdError,
  KvService,
  LeaseRevokeRequest,
  LeaseService,
  MemberRemoveRequest,
  PutRequest,
} from '@conclave/wire';
import {
  type RecordedCall,
  type ScriptedReply,
  ScriptedEndpoints,
} from '../testing/scripted-channel.js';
import { Caller } from './caller.js';
import { Channels } from './channels.js';

const OK = { response: {} };
const LOST = { end: Status.UNAVAILABLE, text: 'reset', origin: 'lost' } as const;
const UNDECODABLE = { end: Status.INTERNAL, text: 'grpc: error unmarshalling request: x' } as const;
const NOT_ENABLED = { end: Status.UNIMPLEMENTED, text: WRITE_ID_UNSUPPORTED } as const;
const LARGE = new Uint8Array(100_000);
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

const put = (value = new Uint8Array(1)): Promise<unknown> =>
  caller.call(KvService.put, PutRequest.create({ value }));

function isDecodable(message: Uint8Array): boolean {
  try {
    return PutRequest.decode(message) !== null;
  } catch {
    return false;
  }
}

/** `Put!` is a guarded write, and a question mark is a probe. */
const sent = (): string[] =>
  endpoints.calls.map(({ url, method, metadata, message = new Uint8Array() }) => {
    const isProbe = metadata.has(WRITE_ID) && message.length <= WRITE_TRAILER_BYTES;
    return `${url} ${method.split('/')[2]}${isProbe ? '?' : isDecodable(message) ? '' : '!'}`;
  });
const ids = (): string[] => endpoints.calls.map(({ metadata }) => metadata.get(WRITE_ID) ?? '');

test('repeats a lost write with its ID, and releases the ID afterward', async () => {
  replyInTurn(LOST);
  await put();
  await Promise.all([put(), put()]);
  expect(sent()).toEqual(['a Put!', 'b Put!', 'b Put!', 'b Put!']);
  const positions = endpoints.calls.map(({ message }) => readWriteTrailer(message as Uint8Array));
  expect(positions.map((one) => `${one?.sequence}/${one?.lowest}`).join()).toBe('1/1,1/1,2/2,3/2');
  expect([...new Set(ids())].map(parseWriteId)).toMatchObject([{ position: null }]);
});

test.each([
  [60, 'etcd', UNDECODABLE],
  [1, 'a new cluster', NOT_ENABLED],
])('sends ordinary writes for %i s after %s has rejected an ID', async (seconds, _name, reply) => {
  replyInTurn(reply, OK, LOST);
  await put();
  await jest.advanceTimersByTimeAsync(seconds * 1_000 - 1);
  await expect(put()).rejects.toMatchObject({ outcomeUnknown: true });
  caller.channels.prefer('a');
  await jest.advanceTimersByTimeAsync(2);
  await put();
  expect(sent()).toEqual(['a Put!', 'a Put', 'a Put', 'a Put!']);
});

test("reports a proxy's denial of a write, and tries no other method", async () => {
  replyInTurn({ end: Status.PERMISSION_DENIED, text: 'RBAC: access denied' });
  await expect(put()).rejects.toMatchObject({ code: 'permission-denied' });
  expect(sent()).toEqual(['a Put!']);
});

test.each<[ScriptedReply, string]>([
  [UNDECODABLE, 'a Put'],
  [NOT_ENABLED, 'a Put'],
  [{ end: Status.INVALID_ARGUMENT, text: EtcdError.EMPTY_KEY }, 'a Put!'],
])('sends a large write only once, after a probe that returns %j', async (reply, form) => {
  replyInTurn(reply);
  await put(LARGE);
  await put(LARGE);
  expect(sent()).toEqual(['a Put?', form, form]);
});

test('guards a revocation with the lease ID 0, and distinguishes a missing lease from a server without write IDs', async () => {
  const NOT_FOUND = { end: Status.NOT_FOUND, text: EtcdError.LEASE_NOT_FOUND } as const;
  const revoke = (): Promise<unknown> => caller.call(LeaseService.leaseRevoke, { ID: 7n });
  replyInTurn(NOT_FOUND, NOT_FOUND, OK, NOT_FOUND);
  await expect(revoke()).rejects.toMatchObject({ code: 'not-found' });
  for (let i = 0; i < 3; i++) await revoke();
  const leases = endpoints.calls.map(
    ({ message }) => LeaseRevokeRequest.decode(message as Uint8Array).ID,
  );
  expect(leases).toEqual([0n, 7n, 0n, 0n, 7n, 7n]);
});

test('a lost probe does not make the outcome of its write unknown', async () => {
  replyInTurn(LOST, UNDECODABLE);
  await put(LARGE);
  expect(sent()).toEqual(['a Put?', 'b Put?', 'b Put']);
});

describe.each([0, 1])('after %i successful writes', (warmUps) => {
  /** Each function returns the server's rejection of the nth attempt with an ID, if any. */
  test.each<[string, (n: number, id: string) => ScriptedReply | null]>([
    ['etcd', () => UNDECODABLE],
    ['a cluster with another clock', (_n, id) => (id.startsWith('0abc') ? null : EXPIRED)],
    ['a cluster that enables IDs', (n) => (n === 0 && warmUps === 0 ? NOT_ENABLED : null)],
  ])('overlapping writes are applied in order by %s', async (_name, rejectionOf) => {
    if (warmUps > 0) await put();
    const accepted: RecordedCall[] = [];
    let attempts = 0;
    endpoints.delayMs = 60;
    endpoints.reply = (call) => {
      const id = call.metadata.get(WRITE_ID);
      const rejection = id === undefined ? null : rejectionOf(attempts++, id);
      if (rejection === null) accepted.push(call);
      return rejection ?? OK;
    };
    const values = Array.from({ length: 30 }, (_, i) => i);
    const writes = [];
    for (const value of values) {
      writes.push(put(Uint8Array.of(value)));
      await jest.advanceTimersByTimeAsync(10);
    }
    await jest.advanceTimersByTimeAsync(500);
    await Promise.all(writes);
    expect(accepted.map(({ message }) => message?.[2])).toEqual(values);
  });
});

test('writes that a rejection has delayed keep most of their spacing, and catch up', async () => {
  const sentMs: number[] = [];
  endpoints.delayMs = 60;
  endpoints.reply = ({ metadata }) => {
    if (metadata.has(WRITE_ID)) return UNDECODABLE;
    sentMs.push(performance.now());
    return OK;
  };
  const writes = [];
  for (let i = 0; i < 40; i++) {
    writes.push(put());
    await jest.advanceTimersByTimeAsync(10);
  }
  expect(sentMs.at(-1)).toBe(performance.now() - 10);
  expect(Math.min(...sentMs.slice(1).map((ms, i) => ms - (sentMs[i] as number)))).toBeGreaterThan(
    5,
  );
  await jest.advanceTimersByTimeAsync(60);
  expect(await Promise.all(writes)).toHaveLength(40);
});

test('a write that waits for an earlier one keeps its deadline, and is not sent afterward', async () => {
  endpoints.delayMs = 400;
  const first = put();
  const second = caller.call(KvService.put, PutRequest.create(), { timeoutMs: 100 });
  const error = second.catch((reason: unknown) => reason);
  await jest.advanceTimersByTimeAsync(100);
  expect(await error).toMatchObject({ code: 'timeout', outcomeUnknown: false });
  await jest.advanceTimersByTimeAsync(1_000);
  await first;
  expect(sent()).toEqual(['a Put!']);
});

test('leaves a write at its endpoint while a transfer progresses, and moves it once that stops', async () => {
  endpoints.reply = ({ url }) => (url === 'a' ? 'silence' : OK);
  const write = caller.call(KvService.put, PutRequest.create(), { timeoutMs: 60_000 });
  for (let i = 0; i < 20; i++, endpoints.progress++) await jest.advanceTimersByTimeAsync(1_000);
  expect(endpoints.urls).not.toContain('b');
  await jest.advanceTimersByTimeAsync(3_500);
  expect(endpoints.urls).toContain('b');
  await write;
});

test('never repeats a lost write without its ID', async () => {
  replyInTurn(LOST, UNDECODABLE, UNDECODABLE, UNDECODABLE);
  const error = put().catch((reason: unknown) => reason);
  await jest.advanceTimersByTimeAsync(100);
  expect(await error).toMatchObject({ code: 'unavailable', outcomeUnknown: true });
  expect(sent()).toEqual(['a Put!', 'b Put!', 'b Put!', 'a Put!']);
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
  expect(sent()).toEqual(['a Put!', 'a Put!', 'a Put!', 'a Put']);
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
  expect(sent().filter((call) => !call.endsWith('Check'))).toEqual(['a Put!']);
  await jest.advanceTimersByTimeAsync(100);
  expect(await error).toMatchObject({ code: 'timeout', outcomeUnknown: true });
});

test("adds no ID to a membership change, or to a write with the application's own", async () => {
  await caller.call(ClusterService.memberRemove, MemberRemoveRequest.create());
  await caller.call(KvService.put, PutRequest.create({ value: LARGE }), {
    metadata: { [WRITE_ID]: 'own' },
  });
  expect([sent(), ids()]).toEqual([
    ['a MemberRemove', 'a Put'],
    ['', 'own'],
  ]);
});

test("reports an unknown outcome for a timeout that etcd's gRPC proxy returns as UNKNOWN", async () => {
  replyInTurn(UNDECODABLE, { end: Status.UNKNOWN, text: EtcdError.TIMEOUT_LEADER_FAILED });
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
