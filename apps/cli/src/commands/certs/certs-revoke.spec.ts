import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CommandCall } from '../../shared/command.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { CapturedOutput } from '../../testing/cli.js';
import { initCertificates } from './certificate-directory.js';
import { certsRevoke } from './certs-revoke.js';

const ENDPOINTS = { ETCDCTL_ENDPOINTS: 'https://127.0.0.1:1' };
let [parent, directory] = ['', ''];
const at = (name: string): string => join(directory, name);
const asRoot = () => ({ ETCDCTL_CERT: at('user-root.crt'), ETCDCTL_KEY: at('user-root.key') });

beforeEach(async () => {
  jest.spyOn(Endpoints.prototype, 'request').mockRejectedValue(new Error('connection refused'));
  parent = fs.mkdtempSync(join(tmpdir(), 'revoke-'));
  directory = join(parent, 'pki');
  await initCertificates({ directory, hosts: ['localhost'], users: ['root', 'ann'], days: 1 });
});
afterEach(() => fs.rmSync(parent, { recursive: true }));

async function revoke(environment: object, ...flags: string[]) {
  const [out, err] = [new CapturedOutput(), new CapturedOutput()];
  const call = { args: [directory, 'ann', ...flags], environment, out, err };
  const code = await certsRevoke(call as unknown as CommandCall);
  return { code, err: err.captured, hasList: fs.existsSync(at('revoked.crl')) };
}

test.each([{}, ENDPOINTS])('with %j and no certificate, nothing changes', async (environment) => {
  const err = expect.stringMatching(/--endpoints.*--list-only/);
  expect(await revoke(environment)).toEqual({ code: 2, err, hasList: false });
  expect(fs.existsSync(at('user-ann.crt'))).toBe(true);
});

test.each([{}, ENDPOINTS])('with %j, an unreachable cluster is an error', async (environment) => {
  const err = expect.stringContaining('has not confirmed the revocation: connection refused');
  expect(await revoke({ ...asRoot(), ...environment })).toEqual({ code: 1, err, hasList: true });
});

test.each(['user-root.key', 'user-root.crt'])('a missing %s is an error', async (name) => {
  fs.rmSync(at(name));
  const { code, err } = await revoke(asRoot());
  expect(code).not.toBe(0);
  expect(err).toContain(name);
});

test('--list-only ignores the variables, and rejects a connection flag', async () => {
  expect(await revoke({}, '--list-only', '--endpoints=a')).toMatchObject({
    code: 2,
    hasList: false,
  });
  expect(await revoke({ ...asRoot(), ...ENDPOINTS }, '--list-only')).toEqual({
    code: 0,
    err: '',
    hasList: true,
  });
});
