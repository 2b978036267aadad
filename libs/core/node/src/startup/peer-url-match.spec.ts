import { findByPeerUrls } from './peer-url-match.js';

const HOSTS: Readonly<Record<string, readonly string[]>> = {
  'etcd-0.etcd': ['10.0.0.1', 'fd00::1'],
  'etcd-1.etcd': ['10.0.0.2'],
  '10.0.0.1': ['10.0.0.1'],
  '10.0.0.2': ['10.0.0.2'],
  'fd00::1': ['fd00::1'],
};
const resolve = (host: string): Promise<readonly string[]> => {
  const found = HOSTS[host];
  return found === undefined ? Promise.reject(new Error('ENOTFOUND')) : Promise.resolve(found);
};
const same = async (a: readonly string[], b: readonly string[]): Promise<boolean> => {
  return (await findByPeerUrls(a, [{ peerURLs: b }], resolve, 0)) !== undefined;
};

test.each([
  ['http://etcd-0.etcd:2380', 'http://10.0.0.1:2380', true],
  ['http://etcd-0.etcd:2380', 'http://[fd00::1]:2380', true],
  ['http://Unknown-Host:2380', 'http://unknown-host:2380', true],
  ['unix://localhost:1', 'unix://localhost:1', true],
  ['http://etcd-0.etcd:2380', 'http://10.0.0.1:2381', false],
  ['http://etcd-0.etcd:2380', 'http://10.0.0.2:2380', false],
  ['http://unknown-host:2380', 'http://10.0.0.1:2380', false],
  ['unix://localhost:1', 'unix://localhost:2', false],
])('%s is equivalent to %s: %p', async (a, b, expected) => {
  expect([await same([a], [b]), await same([b], [a])]).toEqual([expected, expected]);
});

test('ignores the order of URLs and matches each URL only once', async () => {
  const [name, other] = ['http://etcd-0.etcd:1', 'http://etcd-1.etcd:1'];
  expect(await same([name, other], ['http://10.0.0.2:1', 'http://10.0.0.1:1'])).toBe(true);
  expect(await same([name, 'http://10.0.0.1:1'], ['http://10.0.0.1:1', other])).toBe(false);
  expect(await same([name], [name, other])).toBe(false);
});

test('retries a name that does not resolve yet', async () => {
  let attempts = 0;
  const late = (host: string): Promise<readonly string[]> => {
    return host === 'late' && attempts++ === 0
      ? Promise.reject(new Error('EAI_AGAIN'))
      : resolve('10.0.0.1');
  };
  const member = { peerURLs: ['http://10.0.0.1:1'] };
  expect(await findByPeerUrls(['http://late:1'], [member], late)).toBe(member);
});
