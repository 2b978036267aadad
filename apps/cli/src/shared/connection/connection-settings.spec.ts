import { CONNECTION } from '../flags/flag-table.js';
import { readFlags } from '../flags/parse-flags.js';
import { readConnection } from './connection-settings.js';

const connection = (args: readonly string[], environment = {}) => {
  const flags = readFlags(args, CONNECTION);
  if (typeof flags === 'string') throw new Error(flags);
  return readConnection(flags, environment);
};

describe('readConnection', () => {
  test('accepts addresses and URLs, and prefers the flag to the environment', () => {
    const environment = { ETCDCTL_ENDPOINTS: 'c:3', ETCDCTL_COMMAND_TIMEOUT: '1m' };
    expect(connection(['--endpoints', 'a:1, https://b:2/'], environment)).toMatchObject({
      endpoints: ['http://a:1', 'https://b:2'],
      commandTimeoutMs: 60_000,
      dialTimeoutMs: 2_000,
      tls: null,
    });
    expect(connection([], environment)).toMatchObject({ endpoints: ['http://c:3'] });
    expect(connection([])).toMatchObject({ endpoints: ['http://127.0.0.1:2379'] });
    const own = { ...environment, CONCLAVECTL_ENDPOINTS: 'd:4', ETCDCTL_USER: '' };
    expect(connection([], own)).toMatchObject({ endpoints: ['http://d:4'], login: null });
  });

  test.each([
    [['--insecure-transport=false'], {}, 'https://a:1'],
    [[], { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: 'true' }, 'https://a:1'],
    [['--insecure-transport'], { ETCDCTL_INSECURE_TRANSPORT: 'false' }, 'http://a:1'],
    [['--insecure-skip-tls-verify=false'], { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: '1' }, 'http://a:1'],
  ])('%j with %j resolves an address to %s', (args, environment, url) => {
    const read = connection(['--endpoints', 'a:1,http://b:2', ...args], environment);
    expect(read).toMatchObject({ endpoints: [url, 'http://b:2'] });
  });

  test.each([
    ['--user ann', { name: 'ann', password: null }],
    ['--user ann:', { name: 'ann', password: '' }],
    ['--user ann:a:b', { name: 'ann', password: 'a:b' }],
    ['--user ann:a --password b', { name: 'ann:a', password: 'b' }],
    ['--password b', null],
  ])('parses the credentials in %s', (line, login) => {
    expect(connection(line.split(' '))).toMatchObject({ login });
  });

  test.each([
    [['--endpoints', ','], '--endpoints must list at least one endpoint'],
    [
      ['--endpoints', 'ftp://a:1'],
      '--endpoints: ftp://a:1 is not a valid host:port or http(s) URL',
    ],
    [['--endpoints', 'a:b:c'], '--endpoints: http://a:b:c is not a valid host:port or http(s) URL'],
    [['--command-timeout', 'soon'], '--command-timeout must be a duration such as 5s, got soon'],
    [['--cacert', '/nowhere/ca'], "no such file or directory, open '/nowhere/ca'"],
    [['--cacert', __filename], __filename],
    [['--cert', 'c'], 'KeyFile and CertFile must both be present[key: , cert: c]'],
    [['--insecure-transport=perhaps'], '--insecure-transport must be true or false'],
  ])('rejects %j', (args, text) => {
    expect(() => {
      const read = connection(args);
      if (typeof read === 'string') throw new Error(read);
    }).toThrow(text);
  });
});

describe('with a TLS setting', () => {
  const TLS = '--insecure-skip-tls-verify';

  test.each([['--user=a:b'], ['--user=a'], ['--auth-jwt-token=t']])(
    '%s needs https URLs',
    (login) => {
      expect(connection([TLS, login, '--endpoints=a:1,http://b:2'])).toContain(
        'http://b:2 would receive the credentials',
      );
      expect(connection([TLS, login, '--endpoints=a:1,https://b:2'])).toHaveProperty('endpoints');
      expect(connection([login, '--endpoints=http://b:2'])).toHaveProperty('endpoints');
    },
  );

  test('an anonymous client may use an http URL, as in etcdctl', () => {
    expect(connection([TLS, '--endpoints=http://b:2'])).toHaveProperty('endpoints');
  });
});

test('an endpoint with a password is rejected without printing it', () => {
  expect(connection(['--endpoints=http://a:b,c@d:1'])).toBe(
    '--endpoints must not contain credentials; use --user',
  );
});
