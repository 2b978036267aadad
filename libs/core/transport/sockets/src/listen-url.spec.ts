import { parseListenUrl } from './listen-url.js';

test.each([
  ['http://127.0.0.1:2379', { type: 'tcp', host: '127.0.0.1', port: 2379, isTls: false }],
  ['http://localhost:0/', { type: 'tcp', host: '127.0.0.1', port: 0, isTls: false }],
  ['http://[::1]:1', { type: 'tcp', host: '::1', port: 1, isTls: false }],
  ['http://[fe80::1%25eth0]:1', { type: 'tcp', host: 'fe80::1%eth0', port: 1, isTls: false }],
  ['http://:2379', { type: 'tcp', host: '0.0.0.0', port: 2379, isTls: false }],
  ['unix:///run/c.sock', { type: 'unix', path: '/run/c.sock', isTls: false }],
  ['unix://localhost:23', { type: 'unix', path: 'localhost:23', isTls: false }],
  ['https://[::1]:1', { type: 'tcp', host: '::1', port: 1, isTls: true }],
  ['unixs:///run/c.sock', { type: 'unix', path: '/run/c.sock', isTls: true }],
])('parses %s', (url, address) => {
  expect(parseListenUrl(url)).toEqual(address);
});

test.each([
  ['127.0.0.1:2379', 'bad-url'],
  ['http://127.0.0.1', 'bad-url'],
  ['http://127.0.0.1:65536', 'bad-url'],
  ['http://127.0.0.1:12a', 'bad-url'],
  ['ftp://127.0.0.1:1', 'bad-url'],
  ['unix://', 'bad-url'],
  ['https://127.0.0.1', 'bad-url'],
])('rejects %s with %s', (url, code) => {
  expect(() => parseListenUrl(url)).toThrow(expect.objectContaining({ code }));
});
