import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PeerCertificate } from 'node:tls';
import { accessOptions, addressesOf, verifyIdentity, parseSecret } from './nats-access.js';
import type { FeedOptions } from './options.js';

const certificate = (subjectaltname: string): PeerCertificate =>
  ({ subject: { CN: 'nats' }, subjectaltname }) as unknown as PeerCertificate;

test('extracts IP addresses from the servers and ignores host names', () => {
  const servers = ['tls://10.0.0.1:4222', 'nats://nats.example:4222', '[::1]:4222', '10.0.0.2'];
  expect(addressesOf(servers)).toEqual(['10.0.0.1', '::1', '10.0.0.2']);
});

const errorOf = (name: string, cert: PeerCertificate, addresses: string[]): string =>
  verifyIdentity(name, cert, addresses)?.message ?? 'none';

test('accepts a certificate for the host name or a configured address', () => {
  const ip = certificate('IP Address:10.0.0.1');
  expect(errorOf('localhost', ip, ['10.0.0.1'])).toBe('none');
  expect(errorOf('localhost', ip, ['10.0.0.2'])).toContain('does not match');
  expect(errorOf('nats.example', ip, ['10.0.0.1'])).toContain('does not match');
  expect(errorOf('nats.example', certificate('DNS:nats.example'), [])).toBe('none');
});

test('sends a secret with a colon both as a token and as user and password', () => {
  expect(parseSecret('abc')).toEqual({ auth_token: 'abc' });
  expect(parseSecret('me:my:word')).toEqual({
    auth_token: 'me:my:word',
    user: 'me',
    pass: 'my:word',
  });
});

test('names the cause if a CA file is UTF-16', () => {
  const caFile = join(mkdtempSync(join(tmpdir(), 'conclave-nats-')), 'ca.crt');
  writeFileSync(caFile, '-----BEGIN CERTIFICATE-----', 'utf16le');
  const files: Partial<FeedOptions> = { credsFile: '', tokenFile: '', certFile: '', keyFile: '' };
  const options = { ...files, servers: [], caFile } as FeedOptions;
  expect(() => accessOptions(options)).toThrow('ca.crt is UTF-16');
});

test('omits the name of a missing token file, because it may be the token', () => {
  const files = { credsFile: '', caFile: '', certFile: '', tokenFile: 'hunter2' };
  const { authenticator } = accessOptions({ ...files, servers: [] } as unknown as FeedOptions);
  expect(authenticator).toThrow(/ENOENT: no such file or directory; [a-z ]+$/);
});
