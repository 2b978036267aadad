import { Status } from '@conclave/base';
import { hintFor } from './connection-hints.js';
import type { CallFailure } from './failure-log.js';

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

test("a server's report of its own TLS problem gets no hint", async () => {
  const message = 'peer: tls: bad certificate';
  expect(await hintFor({ ...failure, message, isFromServer: true })).toBeNull();
});
