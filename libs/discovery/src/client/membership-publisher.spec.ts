import { NO_PROBE } from '@conclave/base';
import type { ClusterMembership, Publication } from '../published-cluster.js';
import { DiscoveryError, DiscoveryUnavailable, type TokenClient } from './join.js';
import { MembershipPublisher, combinedStatus } from './membership-publisher.js';

/** A member and its token, on fake timers. */
class Fixture {
  leadership: { term: number; members: string[] } | null = null;
  local: ClusterMembership | null = null;
  publication: Publication | null = null;
  failure: Error | null = null;
  attempts = 0;
  reads = 0;
  writes = 0;
  quorumReads = 0;
  readonly warnings: string[] = [];
  readonly publisher = new MembershipPublisher({
    clock: { monotonicMs: () => Date.now(), wallMs: () => Date.now() },
    probe: {
      ...NO_PROBE,
      log: (level, text) => void (level === 'warn' && this.warnings.push(text)),
    },
    connect: () => this.#connect(),
    leadership: () => this.leadership && { ...this.leadership, origin: 0 },
    leaderlessMembership: () => this.local,
    readMembership: async () => {
      this.quorumReads++;
      const rest = { name: '', peerURLs: [], clientURLs: [], isLearner: false, incarnation: '0' };
      const members = this.leadership?.members.map((id) => ({ id, ...rest })) ?? [];
      return { clusterId: 'a', origin: '0', members };
    },
    clusterIdOf: () => 'a',
  });

  #connect(): TokenClient {
    this.attempts++;
    if (this.failure !== null) throw this.failure;
    return {
      read: async () => ({
        size: 1,
        members: [],
        publication: this.publication,
        index: this.reads++,
      }),
      readPublication: async () => this.publication,
      publish: async (value) => {
        this.publication = { value, createdIndex: 1, modifiedIndex: ++this.writes };
        return true;
      },
      register: async () => 'exists',
      waitAfter: async () => undefined,
      close() {},
    };
  }
}

let fixture: Fixture;
const pass = (seconds: number): Promise<void> => jest.advanceTimersByTimeAsync(seconds * 1_000);

beforeEach(() => {
  jest.useFakeTimers();
  fixture = new Fixture();
});

afterEach(() => {
  fixture.publisher.close();
  jest.useRealTimers();
});

test('only the leader contacts the service, and it publishes each change promptly', async () => {
  await pass(2);
  expect(fixture.attempts).toBe(0);
  fixture.leadership = { term: 2, members: ['1'] };
  fixture.publisher.leaderChanged();
  await pass(1);
  fixture.leadership = { term: 2, members: ['1', '2'] };
  await pass(1);
  expect(fixture.writes).toBe(2);
});

test('repairs a recreated token within 2 s, and renews it every 10 minutes', async () => {
  fixture.leadership = { term: 2, members: ['1'] };
  fixture.publisher.leaderChanged();
  await pass(1);
  fixture.publication = null;
  await pass(2);
  expect(fixture.writes).toBe(2);
  await pass(590);
  expect(fixture).toMatchObject({ writes: 2, quorumReads: 4, reads: 4 });
  await pass(40);
  expect(fixture.writes).toBe(3);
});

test('a member without a leader writes only to a token without a publication', async () => {
  fixture.local = { clusterId: 'a', origin: '0', members: [] };
  fixture.publisher.leaderChanged();
  await pass(5);
  expect(fixture.writes).toBe(1);
});

test.each([
  [new DiscoveryUnavailable('refused'), 2],
  [new Error('cannot read the certificate'), 31],
])('warns once about %s, and recovers within %i s', async (failure, seconds) => {
  fixture.failure = failure;
  fixture.leadership = { term: 2, members: ['1'] };
  fixture.publisher.leaderChanged();
  await pass(100);
  expect(fixture.warnings).toHaveLength(1);
  expect(fixture.attempts).toBeLessThan(300 / seconds);
  fixture.failure = null;
  await pass(seconds);
  expect(fixture.writes).toBe(1);
});

test.each([
  ['unreachable', new DiscoveryUnavailable('connect ECONNREFUSED')],
  ['tls', new DiscoveryUnavailable('x509: certificate signed by unknown authority')],
  ['tls', new DiscoveryError('bad-endpoint', 'HTTP status 400: this port requires TLS')],
  ['unsupported', new DiscoveryError('bad-endpoint', 'HTTP status 404')],
  ['no-token', new DiscoveryError('size-not-found')],
  ['rejected', new DiscoveryError('refused', 'permission denied')],
])('reports the cause %s of %s, and when the failures began', async (cause, failure) => {
  fixture.failure = new DiscoveryUnavailable('timed out');
  fixture.leadership = { term: 2, members: ['1'] };
  fixture.publisher.leaderChanged();
  const sinceMs = Date.now();
  await pass(5);
  fixture.failure = failure;
  fixture.leadership = { term: 2, members: ['1', '2'] };
  await pass(5);
  expect(fixture.publisher.status).toEqual({ state: 'failing', cause, sinceMs });
  fixture.failure = null;
  await pass(31);
  expect(fixture.publisher.status).toEqual({ state: 'published' });
  fixture.leadership = null;
  await pass(1);
  expect(fixture.publisher.status).toEqual({ state: 'follower' });
});

test('with several services, publishing fails only since the last one was lost', () => {
  const lost = (sinceMs: number) => ({ state: 'failing', cause: 'unreachable', sinceMs }) as const;
  expect(combinedStatus([lost(1), lost(3), lost(2)])).toEqual(lost(3));
});
