import { SETTINGS_DEFAULT } from '@conclave/member';
import type { Replica } from '@conclave/replica';
import { PeerUrlCheck, type PeerUrlCheckPorts } from './peer-url-check.js';

const [OLD, NEW] = ['http://old:2380', 'http://new:2380'];
const SELF = { clusterId: 7n, memberId: 1n, members: [] };

/** A member that advertises `OLD` and is registered at `NEW`, where connections fail. */
function fixture(flags: Partial<PeerUrlCheckPorts['config']> = {}, published = true) {
  const record = { id: 1n, peerURLs: [NEW] };
  const reported = { warnings: 0, urls: '' };
  const query = jest.fn().mockRejectedValue(new Error('connection refused'));
  const check = new PeerUrlCheck({
    config: { advertisePeerURLs: [OLD], listenPeerURLs: ['http://0.0.0.0:2380'], ...flags },
    probe: {
      log: () => void reported.warnings++,
      info: (_name, labels) => void (reported.urls = String(labels['configured_urls'])),
      clear: () => void (reported.urls = ''),
    },
    replica: { ...SELF, published, machine: { members: [record] } } as unknown as Replica,
    query,
  });
  const poll = (nowMs = 0) => check.poll(nowMs).then(() => reported);
  return { record, query, poll };
}

test.each([
  ['advertises the URL, as behind NAT', { advertisePeerURLs: [NEW] }, true],
  ['listens on the URL', { listenPeerURLs: [NEW] }, true],
  ['is replaying its log', {}, false],
])('a member that %s sends no request', async (_name, flags, published) => {
  const { query, poll } = fixture(flags, published);
  expect(await poll()).toEqual({ warnings: 0, urls: '' });
  expect(query).not.toHaveBeenCalled();
});

test.each([
  ['this member', SELF, 0],
  ['another member', { ...SELF, memberId: 2n }, 1],
  ['another cluster', { ...SELF, clusterId: 8n }, 1],
])('checks the identity if the URL leads to %s', async (_name, response, warnings) => {
  const { query, poll } = fixture();
  query.mockResolvedValue(response);
  expect(await poll()).toMatchObject({ warnings });
});

test('warns once, and reports the metric until the URL works', async () => {
  const { query, poll } = fixture();
  for (const nowMs of [0, 1_000, 30_000]) {
    expect(await poll(nowMs)).toEqual({ warnings: 1, urls: OLD });
  }
  query.mockResolvedValue(SELF);
  expect(await poll(60_000)).toEqual({ warnings: 1, urls: '' });
  expect(query).toHaveBeenCalledTimes(3);
});

test('ignores the result for a URL that is no longer registered', async () => {
  const { record, poll } = fixture();
  const pending = poll();
  record.peerURLs = [OLD];
  await poll();
  expect(await pending).toEqual({ warnings: 0, urls: '' });
});

test('suggests neither the default URL nor a wildcard address', async () => {
  const { poll } = fixture({ advertisePeerURLs: SETTINGS_DEFAULT.advertisePeerURLs });
  expect(await poll()).toMatchObject({ urls: 'http://ADDRESS:2380' });
});
