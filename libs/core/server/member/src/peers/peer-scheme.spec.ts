import { NO_PROBE } from '@conclave/base';
import type { Proposal, ProposalResult, Replica } from '@conclave/replica';
import { MemberUpdate } from '@conclave/wire';
import { PeerScheme, urlsToDial } from './peer-scheme.js';

const [HTTP, HTTPS] = ['http://n1:2380', 'https://n1:2380'];
const [ANY_HTTP, ANY_HTTPS] = ['http://0.0.0.0:2380', 'https://0.0.0.0:2380'];

function fixture(registered: string, advertised: string, listenPeerURLs: string[]) {
  const proposed: string[] = [];
  const callbacks: ((result: ProposalResult) => void)[] = [];
  const replica = {
    memberId: 1n,
    leaderId: 0n,
    electionMs: 1_000,
    published: false,
    machine: { members: [{ id: 1n, peerURLs: [registered] }] },
    propose({ body }: Proposal, _ms: number, done: (result: ProposalResult) => void): void {
      proposed.push(MemberUpdate.decode(body).peerUrls.join());
      callbacks.push(done);
    },
  };
  const log = jest.fn();
  const flags = { peerURLs: [advertised], listenPeerURLs };
  const scheme = new PeerScheme(flags, replica as unknown as Replica, { ...NO_PROBE, log });
  return { scheme, replica, proposed, callbacks, log };
}

test.each([
  ['requires TLS', HTTPS, [ANY_HTTPS], [HTTPS]],
  ['requires TLS on a mapped port', HTTPS, ['https://0.0.0.0:1'], [HTTPS]],
  ['has a local plaintext port too', HTTPS, [ANY_HTTPS, 'http://127.0.0.1:1'], [HTTPS]],
  ['accepts both schemes', HTTPS, [ANY_HTTP, ANY_HTTPS], []],
  ['advertises another address', 'https://n9:2380', [ANY_HTTPS], []],
  ['still advertises plaintext', HTTP, [ANY_HTTPS], []],
])('the registration of a member that %s', (_name, advertised, listened, expected) => {
  const { scheme, replica, proposed } = fixture(HTTP, advertised, listened);
  scheme.poll(0);
  expect(proposed).toEqual([]);
  replica.published = true;
  scheme.poll(1);
  scheme.poll(2);
  expect(proposed).toEqual(expected);
});

test('repeats a registration that has timed out, but none that has been applied', () => {
  const { scheme, replica, proposed, callbacks } = fixture(HTTP, HTTPS, [ANY_HTTPS]);
  replica.published = true;
  for (const result of [{ ok: false }, { ok: true, result: { ok: true } }, null]) {
    scheme.poll(0);
    if (result !== null) callbacks.at(-1)?.(result as ProposalResult);
  }
  expect(proposed).toEqual([HTTPS, HTTPS]);
});

test.each([
  ['was started without TLS', HTTP, [ANY_HTTP], true],
  ['is behind a proxy that terminates TLS', HTTPS, [ANY_HTTP], false],
  ['accepts both schemes', HTTP, [ANY_HTTP, ANY_HTTPS], false],
])('a member with a TLS URL that %s', (_name, advertised, listened, hasLostTls) => {
  const { scheme, replica, proposed, log } = fixture(HTTPS, advertised, listened);
  expect(scheme.hasLostTls).toBe(hasLostTls);
  for (const nowMs of [0, 2_999]) scheme.poll(nowMs);
  expect(log).not.toHaveBeenCalled();
  for (const nowMs of [3_000, 9_000]) scheme.poll(nowMs);
  expect(log).toHaveBeenCalledTimes(Number(hasLostTls));
  replica.published = true;
  scheme.poll(10_000);
  expect([proposed, scheme.obstacle]).toEqual([[], null]);
});

test('a plaintext URL is also dialed with TLS, but a TLS URL never without it', () => {
  const dialed = (registered: string, listened: string): string[] => [
    ...new Set(urlsToDial([registered], { peerURLs: [], listenPeerURLs: [listened] })),
  ];
  expect(dialed(HTTP, ANY_HTTPS)).toEqual([HTTP, HTTPS]);
  expect(dialed(HTTP, ANY_HTTP)).toEqual([HTTP]);
  expect([dialed(HTTPS, ANY_HTTP), dialed(HTTPS, ANY_HTTPS)]).toEqual([[HTTPS], [HTTPS]]);
});
