import type { EngineOp } from '@conclave/base';
import { FeatureSet, RecoveryStart, RequestField, type RequestHeader } from '@conclave/wire';
import { CLIENT_SESSION_LIMITS } from './client-sessions.js';
import { Feature } from './features.js';
import type { SessionLimits } from './sessions.js';
import { LogWriter, Member } from './testing/member.js';

const MEMBER_START_MS = 1_000;
/** The horizon, and session 1 of the user `ann`, whose first write had checksum 7 and revision 9. */
const SAVED_ROWS = [
  '53 00000000000003e8',
  '530000000000000001 080110011a0808011001180938072203616e6e28e907',
];

class Cluster {
  readonly member: Member;
  readonly log = new LogWriter();

  constructor(limits: Partial<SessionLimits> = {}) {
    this.member = new Member({ clientSessions: { ...CLIENT_SESSION_LIMITS, ...limits } });
    const feature = FeatureSet.encode({ feature: Feature.WRITE_IDS, report: null });
    this.member.apply(this.log.request(RequestField.FEATURE_SET, feature));
  }

  /** Session N starts at time 1,000 + N. Returns the revision of the response, or the error. */
  put(session: number, fields: Partial<RequestHeader> = {}): number | string {
    const header = {
      session: BigInt(session),
      sessionStartMs: MEMBER_START_MS + session,
      memberStartMs: MEMBER_START_MS,
      sequence: 1,
      lowestUnanswered: 1,
      ...fields,
    };
    const { result } = this.member.apply(this.log.put('k', 'v', 0n, header));
    return result?.ok === true ? result.revision : (result?.code ?? '');
  }

  restart(): void {
    const hash = this.member.hash();
    this.member.write();
    this.member.load();
    expect(this.member.hash()).toBe(hash);
  }
}

test('the first write opens the session, and a repetition gets its result after a restart', () => {
  const cluster = new Cluster();
  expect([cluster.put(1), cluster.put(2), cluster.put(1)]).toEqual([2, 3, 2]);
  cluster.restart();
  expect([cluster.put(2), cluster.put(1, { sequence: 2 })]).toEqual([3, 4]);
  expect(cluster.member.machine.store.revision).toBe(4);
});

test.each([
  ['another user', { username: 'eve' }, 'write-id-expired'],
  ['another start time', { sessionStartMs: 5_000 }, 'write-id-expired'],
  ['another request', { checksum: 1 }, 'write-id-reused'],
  ['a gateway', { sessionStartMs: 0 }, 'session-unknown'],
])('%s gets no stored result, and applies nothing', (_name, fields, code) => {
  const cluster = new Cluster();
  expect([cluster.put(1), cluster.put(1, fields), cluster.put(1)]).toEqual([2, code, 2]);
  expect(cluster.member.machine.store.revision).toBe(2);
});

test.each([
  ['sessions', { sessionsMax: 3 }],
  ['responses', { totalResponsesMax: 3 }],
])('the limit of %s evicts the least recently used one for good', (_name, limits) => {
  const cluster = new Cluster(limits);
  for (const session of [3, 4, 1, 3]) cluster.put(session);
  cluster.restart();
  expect(cluster.put(5)).toBe(5);
  cluster.restart();
  // Session 2 has had no write, but the cluster cannot know that. Session 1 is still open.
  const results = [4, 2, 1, 3].map((session) => cluster.put(session));
  expect(results).toEqual(['write-id-expired', 'write-id-expired', 4, 2]);
  expect(cluster.member.machine.writeIdHorizonMs).toBe(MEMBER_START_MS + 4);
});

test("clients do not evict a gateway's session", () => {
  const cluster = new Cluster({ sessionsMax: 1 });
  cluster.member.apply(cluster.log.openSession(1n));
  const results = [cluster.put(1, { sessionStartMs: 0 }), cluster.put(1), cluster.put(2)];
  expect([...results, cluster.put(1, { sessionStartMs: 0 })]).toEqual([2, 3, 4, 2]);
});

test('a session that started before the first proposing member is rejected', () => {
  const cluster = new Cluster();
  const later = { memberStartMs: MEMBER_START_MS + 5 };
  expect([cluster.put(5, later), cluster.put(4), cluster.put(6)]).toEqual([
    'write-id-expired',
    'write-id-expired',
    2,
  ]);
  // A member that restarts does not move the horizon.
  expect(cluster.put(7, { memberStartMs: 9_000 })).toBe(3);
});

test('opens rows that were saved with feature number 12', () => {
  const cluster = new Cluster();
  const saved = SAVED_ROWS.map((row) => row.split(' ').map((hex) => Buffer.from(hex, 'hex')));
  cluster.member.write();
  const ops = saved.map(([key, value]) => ({ type: 'put', key, value }) as EngineOp);
  cluster.member.engine.write(ops, () => undefined);
  cluster.member.tasks.run();
  cluster.member.load();
  expect(cluster.member.machine.writeIdHorizonMs).toBe(MEMBER_START_MS);
  expect(cluster.put(1, { username: 'ann', checksum: 7 })).toBe(9);
});

test('a recovery ends all sessions', () => {
  const cluster = new Cluster();
  cluster.put(1);
  cluster.restart();
  const start = RecoveryStart.encode(RecoveryStart.create());
  cluster.member.apply(cluster.log.request(RequestField.RECOVERY_START, start));
  cluster.restart();
  expect(cluster.put(1, { memberStartMs: 2_000 })).toBe('write-id-expired');
  expect(cluster.member.machine.writeIdHorizonMs).toBe(2_000);
});

test('stores a session again after each batch in which it has a write', () => {
  const cluster = new Cluster();
  cluster.put(1);
  cluster.member.write();
  expect(cluster.put(1, { sequence: 2 })).toBe(3);
  cluster.restart();
  expect(cluster.put(1, { sequence: 2 })).toBe(3);
});
