import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CommandCall } from '../../shared/command.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { initCertificates } from './certificate-directory.js';
import { certsRevoke } from './certs-revoke.js';

const NAMED = { ETCDCTL_ENDPOINTS: 'https://a.invalid:2379' };

test.each([
  { what: 'an unreachable cluster', missing: null, reason: 'connection refused' },
  { what: 'a missing key', missing: 'user-root.key', reason: 'cannot connect' },
  { what: 'a missing certificate', missing: 'user-root.crt', reason: 'cannot connect' },
])('$what is an error only if a variable names the cluster', async ({ missing, reason }) => {
  jest.spyOn(Endpoints.prototype, 'request').mockRejectedValue(new Error('connection refused'));
  const parent = fs.mkdtempSync(join(tmpdir(), 'revoke-'));
  const directory = join(parent, 'pki');
  await initCertificates({ directory, hosts: ['localhost'], users: ['root', 'ann'], days: 1 });
  if (missing !== null) fs.rmSync(join(directory, missing));
  const out = { print() {}, line() {}, flush() {} };
  const err = { print: jest.fn(), line: jest.fn(), flush() {} };
  const revoke = (more: object) => {
    const environment = {
      ETCDCTL_CERT: join(directory, 'user-root.crt'),
      ETCDCTL_KEY: join(directory, 'user-root.key'),
      ...more,
    };
    return certsRevoke({
      args: [directory, 'ann'],
      environment,
      out,
      err,
    } as unknown as CommandCall);
  };
  const text = expect.stringContaining(`has not confirmed the revocation: ${reason}`);
  expect(await revoke(NAMED)).toBe(1);
  expect(err.line).toHaveBeenCalledWith(text);
  expect(fs.existsSync(join(directory, 'revoked.crl'))).toBe(true);
  expect(await revoke({})).toBe(0);
  expect(err.print).toHaveBeenCalledWith(text);
  fs.rmSync(parent, { recursive: true });
});
