import { hexId } from '@conclave/base';
import { clusterId } from '@conclave/storage';
import type { TokenState } from '../client/join.js';
import { encodePublishedCluster } from '../published-cluster.js';
import { tokenAccess } from './token-access.js';
import { tokenCandidates } from './token-candidates.js';

const SELF = { name: 'a', peerURLs: ['http://a:1'] };
const A = { id: 'a1', value: 'a=http://a:1' };
const B = { id: 'b1', value: 'b=http://b:1' };

function candidates(state: Partial<TokenState>, url = 'http://d/my-token') {
  const all = { size: 2, members: [A, B], publication: null, index: 0, ...state };
  return tokenCandidates(all, SELF, tokenAccess({ type: 'v2', url, proxy: null }));
}

function published(urls: string[], former: string[] = []): Partial<TokenState> {
  const rest = { id: '7', clientURLs: [], isLearner: false, incarnation: '0' };
  const value = encodePublishedCluster({
    clusterId: 'c1',
    origin: '0',
    members: urls.map((url, i) => ({ ...rest, name: 'abc'.charAt(i), peerURLs: [url] })),
    publishedMs: 0,
    formerClusterIds: former,
    formerIncarnations: [],
  });
  return { publication: { value, createdIndex: 1, modifiedIndex: 1 } };
}

const idsOf = (state: Partial<TokenState>, url?: string): bigint[] =>
  candidates(state, url).members.map(({ id = 0n }) => id);

test.each([
  'http://d/my-token/',
  'HTTP://D:80/my-token',
  'https://10.0.0.9:8087/my%2Dtoken?x=1',
  'http://d/v2/keys/_etcd/registry/my-token',
])('the IDs do not depend on the spelling %s', (url) => {
  expect(idsOf({}, url)).toEqual([0xa1n, 0xb1n]);
  const byHand = { members: [A, { ...B, id: 'second' }] };
  const grown = published(['http://a:1', 'https://b:1', 'http://c:1']);
  for (const state of [byHand, grown]) {
    expect(idsOf(state, url)).toEqual(idsOf(state));
    expect(idsOf(state, url)[0]).toBe(0xa1n);
  }
});

test('a restore keeps the initial IDs, unless the token lists that cluster as replaced', () => {
  const urls = ['http://a:1', 'http://b:1'];
  expect(idsOf(published(urls))).toEqual([0xa1n, 0xb1n]);
  const former = hexId(clusterId([0xa1n, 0xb1n]));
  expect(hexId(clusterId(idsOf(published(urls, [former]))))).not.toBe(former);
});

test.each([
  ['a vacancy', [A], false, '1 of 2 members have registered ("a" at http://a:1)', 'a1'],
  ['a duplicate name', [{ id: 'f', value: 'a=http://x:1' }, A], false, 'duplicate name: a', 'f'],
  ['an invalid registration', [A, { id: 'x y', value: 'hello' }], false, '"hello"', 'x%20y'],
  ['its name at another address', [{ id: 'f', value: 'a=http://x:1' }, B], true, 'is full', 'f'],
  ['its address under another name', [{ id: 'f', value: 'z=http://a:1' }, B], true, 'is full', 'f'],
])('reports %s', (_name, members, isComplete, reason, id) => {
  const found = candidates({ members });
  expect(found.isComplete).toBe(isComplete);
  expect(found.obstacle?.reason).toContain(reason);
  expect(found.obstacle?.reason).not.toContain('my-token');
  expect(found.obstacle?.advice).toContain(`\`curl -X DELETE http://d/my-token/${id}\``);
});

test('the command for v3 discovery has the TLS flags and the user, but no password', () => {
  const { deleteCommand } = tokenAccess({
    type: 'v3',
    token: 'my token',
    endpoints: ['https://d:1', 'https://e:1'],
    caFile: '/ca.crt',
    certFile: '',
    keyFile: '',
    user: { name: 'root', password: 'secret' },
    skipVerify: false,
    dialTimeoutMs: 1,
    requestTimeoutMs: 1,
    keepaliveMs: 1,
  });
  expect(deleteCommand('a1')).toBe(
    "conclavectl del '/_etcd/registry/my token/members/a1' --endpoints https://d:1,https://e:1 --cacert /ca.crt --user root",
  );
});

test('only a registered loopback URL leads to advice about the advertised URL', () => {
  const adviceFor = (value: string) => candidates({ members: [{ ...A, value }] }).obstacle?.advice;
  expect(adviceFor('a=http://localhost:2380')).toContain('set --initial-advertise-peer-urls');
  expect(adviceFor('a=http://localhost.example:2380')).not.toContain('loopback');
});
