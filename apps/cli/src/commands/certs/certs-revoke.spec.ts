import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CommandCall } from '../../shared/command.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { initCertificates } from './certificate-directory.js';
import { certsRevoke } from './certs-revoke.js';

test('an unreachable cluster is an error only if a variable names it', async () => {
  jest.spyOn(Endpoints.prototype, 'request').mockRejectedValue(new Error('connection refused'));
  const parent = fs.mkdtempSync(join(tmpdir(), 'revoke-'));
  const directory = join(parent, 'pki');
  await initCertificates({ directory, hosts: ['localhost'], users: ['root', 'ann'], days: 1 });
  const [out, err] = [
    { print() {}, line() {}, flush() {} },
    { print: jest.fn(), line: jest.fn(), flush() {} },
  ];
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
  expect(await revoke({})).toBe(0);
  expect(err.print.mock.calls).toEqual([['Warning: nothing was committed: connection refused']]);
  expect(fs.existsSync(join(directory, 'revoked.crl'))).toBe(true);
  expect(await revoke({ ETCDCTL_ENDPOINTS: 'https://a.invalid:2379' })).toBe(1);
  expect(err.line).toHaveBeenCalledWith(expect.stringContaining('has not confirmed'));
  fs.rmSync(parent, { recursive: true });
});
