import type { Tls } from '@conclave/sockets';
import { residentBytes } from './check.js';

test('verifies the certificate of an IPv6 endpoint against the address without brackets', async () => {
  const hosts: string[] = [];
  const dialOptions = (host: string): never => {
    hosts.push(host);
    throw new Error('stop before connecting');
  };
  const options = residentBytes({
    endpoints: ['https://[::1]:2379'],
    commandTimeoutMs: 1_000,
    dialTimeoutMs: 1_000,
    tls: { dialOptions } as unknown as Tls,
    login: null,
  });
  await expect(options).rejects.toThrow('stop before connecting');
  expect(hosts).toEqual(['::1']);
});
