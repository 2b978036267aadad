import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { identify } from '@conclave/sockets';
import { ApiCaller, type CallerPorts } from './api-caller.js';
import { plainLimits } from './plain-limits.js';
import { ReadQueue } from './read-queue.js';

interface Credentials {
  readonly commonName?: string;
  readonly authorization?: string;
}

function callerWith({ commonName, authorization }: Credentials): ApiCaller {
  const socket = {} as Socket;
  const certificate = commonName === undefined ? null : { commonName, hostnames: [] };
  identify(socket, { address: '10.0.0.1:1', certificate });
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
