import { type Channel, type ClientCallEvents, NO_CALL, Status } from '@conclave/base';
import { ClusterService, KvService } from '@conclave/wire';
import { untilAborted } from '../keys/changes/prefix-operations.js';
import { Action, type ActionTask } from './action.js';

const READ = ClusterService.memberList.path;
const WRITE = KvService.deleteRange.path;

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** Records the calls, which the test ends. */
class Connection implements Channel {
  readonly calls: { path: string; events: ClientCallEvents; isCanceled: boolean }[] = [];
  isConnecting = false;

  readonly open: Channel['open'] = (path, _metadata, _timeoutMs, events) => {
    const call = { path, events, isCanceled: false };
    this.calls.push(call);
    return { ...NO_CALL, isHeld: this.isConnecting, cancel: () => (call.isCanceled = true) };
  };

  get paths(): string[] {
    return this.calls.map(({ path }) => path);
  }

  async end(...end: Parameters<ClientCallEvents['ended']>): Promise<void> {
    const { events } = this.calls.at(-1)!;
    if (end[0] === Status.OK) events.message(new Uint8Array());
    events.ended(...end);
    await jest.advanceTimersByTimeAsync(0);
  }
}

const write: ActionTask = (client) => client.kv.delete('a');
const writeTwice: ActionTask = async (client, signal) => {
  await write(client, signal);
  await write(client, signal);
};

/** Stops as the operations on a prefix do. */
const writeInBatches: ActionTask = async (client, signal) => {
  const { interruption } = await untilAborted(signal, async () => {
    await write(client, signal);
    signal.throwIfAborted();
  });
  if (interruption) throw interruption.error;
};

function start(task: ActionTask): { action: Action; link: Connection; result: Promise<unknown> } {
  const link = new Connection();
  const action = new Action(link, null);
  return { action, link, result: action.run(task).catch((error: unknown) => error) };
}

test('retries a write whose response was lost, unless it is canceled', async () => {
  const { link, result } = start(write);
  await link.end(Status.OK, '');
  await link.end(Status.UNAVAILABLE, 'reset', 'lost');
  await jest.advanceTimersByTimeAsync(1_000);
  await link.end(Status.OK, '');
  expect(await result).toMatchObject({ deleted: 0 });
  expect(link.paths).toEqual([READ, WRITE, WRITE]);
});

test('sends no write before the cluster has responded', async () => {
  const { action, link } = start(write);
  expect(await action.cancel()).toEqual({ type: 'unsent' });
  expect(link.calls).toMatchObject([{ path: READ, isCanceled: true }]);
});

test('sends nothing if the validation fails, or is canceled', async () => {
  const link = new Connection();
  const invalid = new Action(link, null).run(write, () => Promise.reject(new Error('invalid')));
  await expect(invalid).rejects.toThrow('invalid');

  const action = new Action(link, null);
  const result = action.run(write, () => Promise.resolve()).catch((error: unknown) => error);
  expect(await action.cancel()).toEqual({ type: 'unsent' });
  expect(await result).toBeInstanceOf(Error);
  expect(link.paths).toEqual([]);
});

test('reports that nothing was sent if the cluster does not respond', async () => {
  const { link, result } = start(write);
  await jest.advanceTimersByTimeAsync(5_000);
  await link.end(Status.DEADLINE_EXCEEDED, 'late', 'lost');
  expect(await result).toMatchObject({ code: 'timeout', origin: 'unsent', outcomeUnknown: false });
});

test.each([write, () => Promise.reject(new Error('invalid'))])(
  'a task that is still preparing sends nothing after the cancellation',
  async (next: ActionTask) => {
    let proceed!: () => void;
    const prepared = new Promise<void>((resolve) => (proceed = resolve));
    const { action, link } = start((client, signal) => prepared.then(() => next(client, signal)));
    await link.end(Status.OK, '');
    const outcome = action.cancel();
    proceed();
    expect(await outcome).toEqual({ type: 'unsent' });
    expect(link.paths).toEqual([READ]);
  },
);

test('withdraws a write that is waiting for a connection', async () => {
  const { action, link } = start(write);
  link.isConnecting = true;
  await link.end(Status.OK, '');
  expect(await action.cancel()).toEqual({ type: 'unsent' });
  expect(link.calls[1]).toMatchObject({ path: WRITE, isCanceled: true });
});

test.each([
  ['unsent', 'unsent'],
  ['lost', 'unknown'],
] as const)('does not retry a write that was %s before the cancellation', async (origin, type) => {
  const { action, link } = start(write);
  await link.end(Status.OK, '');
  await link.end(Status.UNAVAILABLE, 'reset', origin);
  expect(await action.cancel()).toEqual({ type });
  await jest.runAllTimersAsync();
  expect(link.paths).toEqual([READ, WRITE]);
});

test.each([
  ['applied', write, Status.OK],
  ['incomplete', writeTwice, Status.OK],
  ['incomplete', writeInBatches, Status.OK],
  ['rejected', writeInBatches, Status.PERMISSION_DENIED],
  ['rejected', write, Status.PERMISSION_DENIED],
  ['unknown', write, Status.UNAVAILABLE],
] as const)('awaits a write that was sent, and reports it as %s', async (type, task, status) => {
  const { action, link } = start(task);
  await link.end(Status.OK, '');
  const outcome = action.cancel();
  expect(action.isWriting).toBe(true);
  await link.end(status, '');
  await jest.runAllTimersAsync();
  expect(await outcome).toMatchObject({ type });
  expect(link.calls).toMatchObject([{ path: READ }, { path: WRITE, isCanceled: false }]);
});
