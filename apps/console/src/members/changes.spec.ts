import { type Client, ClientError } from '@conclave/sdk';
import { ClusterService, Member } from '@conclave/wire';
import { addLearner, clientUrlFor, isNameTaken, promoteMember, removeMember } from './changes.js';

const URLS = ['http://new:2380'];
const failed = (code: ClientError['code'], text: string): ClientError =>
  new ClientError(code, text);
const TIMED_OUT = failed('unavailable', 'etcdserver: request timed out');

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** Returns the given responses in order, and rejects with those that are errors. */
function scriptedClient(...responses: readonly unknown[]): {
  readonly client: Pick<Client, 'request'>;
  readonly methods: unknown[];
} {
  const left = [...responses];
  const methods: unknown[] = [];
  const request = (method: unknown): Promise<unknown> => {
    methods.push(method);
    const response = left.shift();
    return response instanceof Error ? Promise.reject(response) : Promise.resolve(response);
  };
  return { client: { request } as unknown as Pick<Client, 'request'>, methods };
}

test('does not add a member twice after a lost response', async () => {
  const member = Member.create({ ID: 7n, peerURLs: URLS, isLearner: true });
  const { client, methods } = scriptedClient(TIMED_OUT, { members: [member] });
  const added = addLearner(client, URLS);
  await jest.runAllTimersAsync();
  expect(await added).toBe(7n);
  expect(methods).toEqual([ClusterService.memberAdd, ClusterService.memberList]);
});

test('treats a missing member as removed after a lost response, and throws other errors', async () => {
  const { client } = scriptedClient(TIMED_OUT, { members: [] });
  const removed = removeMember(client, 7n);
  await jest.runAllTimersAsync();
  await expect(removed).resolves.toBeUndefined();
  const denied = failed('permission-denied', 'etcdserver: permission denied');
  await expect(removeMember(scriptedClient(denied).client, 7n)).rejects.toBe(denied);
});

test('defers the promotion of a lagging learner, and throws permanent errors', async () => {
  const early = 'etcdserver: can only promote a learner member which is in sync with leader';
  const scripted = scriptedClient(failed('failed-precondition', early), {});
  expect(await promoteMember(scripted.client, 7n)).toBe(false);
  expect(await promoteMember(scripted.client, 7n)).toBe(true);
  const gone = failed('not-found', 'etcdserver: member not found');
  await expect(promoteMember(scriptedClient(gone).client, 7n)).rejects.toBe(gone);
});

test('derives the client URL from the peer URL', () => {
  expect(clientUrlFor('http://10.0.0.4:2380', [])).toBe('http://10.0.0.4:2379');
  const secure = Member.create({ clientURLs: ['https://10.0.0.1:2379'] });
  expect(clientUrlFor('http://10.0.0.4:2380', [secure])).toBe('https://10.0.0.4:2379');
  expect(clientUrlFor('10.0.0.4', [])).toBe('');
});

test('a name is taken unless it belongs to the member that is replaced', () => {
  const members = [Member.create({ ID: 1n, name: 'n1' }), Member.create({ ID: 2n })];
  expect(isNameTaken(' n1 ', members)).toBe(true);
  expect(isNameTaken('n1', members, 2n)).toBe(true);
  expect(isNameTaken('n1', members, 1n)).toBe(false);
  expect(isNameTaken('', members)).toBe(false);
});
