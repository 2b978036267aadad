import {
  type ClientCall,
  type ClientCallEvents,
  EMPTY_BYTES,
  Status,
  type StatusCode,
} from '@conclave/base';
import { GrpcChannel } from '@conclave/grpc-client';
import { ReconnectMonitor } from '../connection/reconnect-monitor.js';
import { connectionHints, hintFor } from './connection-hints.js';
import { type CallFailure, clearFailureLog } from './failure-log.js';
import { ObservedChannel } from './observed-channel.js';

beforeEach(clearFailureLog);

const failure: CallFailure = {
  url: 'https://127.0.0.1:1',
  code: Status.UNAVAILABLE,
  message: '',
  isFromServer: false,
  flagPrefix: 'dest-',
};

test.each([
  ['self-signed certificate in certificate chain', '--dest-cacert FILE'],
  ['x509: certificate signed by unknown authority', '--dest-cacert FILE'],
  ['tls: certificate required', '--dest-cert FILE and --dest-key FILE'],
  ['etcdserver: user name is empty', '--dest-user NAME'],
])('the hint for "%s" names the flag of the connection that failed', async (message, flag) => {
  expect(await hintFor({ ...failure, message })).toContain(flag);
});

test.each([
  ['etcdserver: mvcc: database space exceeded', 'conclavectl doctor'],
  ['etcdserver: request is too large', '--max-request-bytes'],
  ['etcdserver: too many operations in txn request', '--max-txn-ops'],
])('"%s" gets the advice that its text cannot have', async (message, advice) => {
  expect(await hintFor({ ...failure, message, isFromServer: true })).toContain(advice);
});

test("a server's report of its own TLS problem gets no hint", async () => {
  const message = 'peer: tls: bad certificate';
  expect(await hintFor({ ...failure, message, isFromServer: true })).toBeNull();
});

/** Opens a call, and returns the events with which the server would respond. */
function openCall(url: string): ClientCallEvents {
  const open = jest.spyOn(GrpcChannel.prototype, 'open').mockReturnValue({} as ClientCall);
  const events = { message: jest.fn(), drained: jest.fn(), ended: jest.fn() };
  const monitor = new ReconnectMonitor(1, jest.fn());
  new ObservedChannel(url, {}, {}, monitor).open('/a/b', new Map(), null, events);
  const observed = open.mock.calls[0]?.[3] as ClientCallEvents;
  open.mockRestore();
  return observed;
}

function call(url: string, code: StatusCode, message = ''): void {
  openCall(url).ended(code, message, 'unsent');
}

test('a failure gets no hint once a stream has received a message from that endpoint', async () => {
  call(failure.url, Status.UNAVAILABLE, 'etcdserver: no leader');
  openCall('https://127.0.0.1:2').message(EMPTY_BYTES);
  expect(await connectionHints()).toEqual([expect.stringContaining('has no leader')]);
  const stream = openCall(failure.url);
  stream.message(EMPTY_BYTES);
  expect(await connectionHints()).toEqual([]);
  stream.ended(Status.UNAVAILABLE, 'etcdserver: no leader');
  expect(await connectionHints()).toEqual([expect.stringContaining('has no leader')]);
});

test('doctor does not suggest itself', async () => {
  call(failure.url, Status.UNAVAILABLE, 'etcdserver: no leader');
  expect(await connectionHints('get')).toEqual([expect.stringContaining('conclavectl doctor')]);
  expect(await connectionHints('doctor')).toEqual([]);
});

test('--cacert is not suggested once it has verified another endpoint', async () => {
  call(failure.url, Status.UNAVAILABLE, 'x509: certificate signed by unknown authority');
  call('http://127.0.0.1:2', Status.OK);
  expect(await connectionHints()).toEqual([expect.stringContaining('--cacert')]);
  call('https://127.0.0.1:3', Status.OK);
  expect(await connectionHints()).toEqual([
    `other endpoints passed verification, so check the certificate of ${failure.url}.`,
  ]);
});
