import { hideSecrets } from './hide-secrets.js';

test('removes the credentials of a URL, and keeps its host', () => {
  expect(hideSecrets('dial http://ann:p@ss@proxy:1/a failed')).toBe(
    'dial http://...@proxy:1/a failed',
  );
});

test('removes the parts of credentials that a list has split', () => {
  const text = 'invalid: nats://ann:first; invalid: second@host';
  expect(hideSecrets(text, ['--urls=nats://ann:first,second@host'])).toBe(
    'invalid: nats://...; invalid: ...@host',
  );
});

test('removes a private key, even without its end', () => {
  const begin = '-----BEGIN EC PRIVATE KEY-----';
  expect(hideSecrets(`open '${begin}\nabc\n-----END EC PRIVATE KEY-----'`)).toBe(
    `open '${begin}...'`,
  );
  expect(hideSecrets(`${begin}\nabc`)).toBe(`${begin}...`);
});

test.each(['unix:///run/etcd@1.sock', 's3://bucket/ann@host', '/run/a@b:1', 'etcd@host'])(
  'keeps %s',
  (text) => expect(hideSecrets(text, [text])).toBe(text),
);

test.each([
  ['nats://ab3/SECRET@host:4222', 'nats://...@host:4222'],
  ['http://user:12/SECRET@host', 'http://...@host'],
  ['s3://key:12/SECRET@bucket', 's3://...@bucket'],
  ['SECRET@host:4222', '...@host:4222'],
])('removes the secret of %s', (text, hidden) => expect(hideSecrets(text, [text])).toBe(hidden));
