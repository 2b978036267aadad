import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { identify } from '@conclave/sockets';
import { ApiCaller, type CallerPorts } from './api-caller.js';
import { CANCELED } from './cancellation.js';
import { plainLimits } from './plain-limits.js';
import { ReadQueue } from './read-queue.js';

interface Credentials {
  readonly commonName?: string;
  readonly authorization?: string;
}

function callerWith({ commonName, authorization }: Credentials, address = '10.0.0.1:1'): ApiCaller {
  const socket = {} as Socket;
  const certificate = commonName === undefined ? null : { commonName, hostnames: [] };
  identify(socket, { address, certificate });
  const logins = { login: (basic: string) => Promise.resolve({ ok: true, token: basic }) };
  const request = { socket, headers: { authorization } } as IncomingMessage;
  return new ApiCaller({ logins } as unknown as CallerPorts, request, '/api/list');
}

const CREDENTIALS: readonly Credentials[] = [
  {},
  { commonName: '' },
  { commonName: 'root' },
  { commonName: 'ann' },
  { authorization: 'root' },
  { authorization: 'Bearer ann' },
  { authorization: `Basic ${btoa('root:a')}` },
  { authorization: `Basic ${btoa('ann:a')}` },
  { commonName: 'root', authorization: 'bob' },
];

test('equal reads that wait share a call exactly if their credentials are equal', async () => {
  const queue = new ReadQueue<number>({ ...plainLimits(1_024, 60_000), readsMax: 1 });
  const read = (credentials: Credentials, run: () => Promise<number>): Promise<number> =>
    queue.read(callerWith(credentials), { group: '', name: 'list', mustComplete: false, run });
  const running = read({}, () => new Promise((resolve) => setImmediate(resolve, -1)));
  const waiting = [...CREDENTIALS, ...CREDENTIALS].map((one, i) =>
    read(one, () => Promise.resolve(i)),
  );
  const own = [...CREDENTIALS.keys()];
  expect(await Promise.all([running, ...waiting])).toEqual([-1, ...own, ...own]);
});

test.each([
  ['its own reads', ['x', 'y'], 'abxcyde'],
  ["the last of another host's reads", ['e'], 'abecd'],
])('a host gets every other slot for %s', async (_name, names, expected) => {
  const queue = new ReadQueue<unknown>({ ...plainLimits(1_024, 60_000), readsMax: 1 });
  let order = '';
  const readFrom = (host: string) => (name: string, port: number) => {
    const run = () => Promise.resolve((order += name));
    const caller = callerWith({}, `${host}:${port}`);
    return queue.read(caller, { group: '', name, mustComplete: false, run });
  };
  const flood = ['a', 'b', 'c', 'd', 'e'].map(readFrom('10.0.0.1'));
  await Promise.all([...flood, ...names.map(readFrom('10.0.0.2'))]);
  expect(order).toBe(expected);
});

test('a read starts and continues only while it has a client', async () => {
  const queue = new ReadQueue<void>({ ...plainLimits(1_024, 60_000), readsMax: 1 });
  const events: string[] = [];
  const read = (name: string) => {
    const caller = callerWith({});
    const result = queue.read(caller, {
      group: '',
      name,
      mustComplete: false,
      run(cancellation) {
        events.push(`start ${name}`);
        cancellation.on(() => events.push(`cancel ${name}`));
        return new Promise(() => {});
      },
    });
    return () => {
      caller.cancellation.cancel();
      return expect(result).rejects.toBe(CANCELED);
    };
  };
  const [leaveA, leaveB, leaveC, leaveLastC] = [read('a'), read('b'), read('c'), read('c')];
  await new Promise(setImmediate);
  for (const leave of [leaveB, leaveA, leaveC]) await leave();
  expect(events.splice(0)).toEqual(['start a', 'cancel a', 'start c']);
  await leaveLastC();
  expect(events).toEqual(['cancel c']);
});
