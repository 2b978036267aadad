import { EMPTY_METADATA, type ServerCall, Status, peerAt } from '@conclave/base';
import { AuthenticateResponse, EtcdError } from '@conclave/wire';
import { PasswordLogins } from './password-logins.js';

test('a renewal does not share a login that may be rejected, and its token is cached', async () => {
  const calls: ServerCall[] = [];
  const logins = new PasswordLogins({
    open(call) {
      calls.push(call);
      return { message() {}, halfClosed() {}, cancelled() {}, drained() {} };
    },
  });
  const login = (isUrgent: boolean) =>
    logins.login(btoa('app:secret'), {
      metadata: EMPTY_METADATA,
      peer: peerAt('client:1'),
      isUrgent,
    });
  const results = Promise.all([false, false, true, true].map(login));
  calls[0]?.end(Status.UNAVAILABLE, EtcdError.TOO_MANY_REQUESTS);
  calls[1]?.send(AuthenticateResponse.encode({ header: null, token: 't' }));
  calls[1]?.end(Status.OK, '');
  expect((await results).map(({ ok }) => ok)).toEqual([false, false, true, true]);
  expect([await login(false), calls.length]).toEqual([{ ok: true, token: 't' }, 2]);
});
