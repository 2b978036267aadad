import { assertDefined, decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  type PeerReport,
  type RecoveryRequest,
  decodeRecoveryRequest,
  encodeRecoveryRequest,
} from '@conclave/recovery';
import { entryId } from '@conclave/statemachine';
import { PutRequest, RequestField } from '@conclave/wire';
import { proposal } from '../../../replica/src/member-proposal.js';
import { type HostOptions, JoinCluster } from '../testing/join-cluster.js';

const HOUR_MS = 3_600_000;
const POINT = { label: 'the backup of revision 5', value: 'five' };

let cluster: JoinCluster;
beforeEach(() => (cluster = JoinCluster.running(3)));

/** Stops a member, and leaves a request for its data. */
function prepare(
  number: number,
  action: RecoveryRequest['action'],
  more: Partial<RecoveryRequest> = {},
): RecoveryRequest {
  const host = cluster.host(number);
  const log = host.member?.opened.log;
  const last = log ? { index: log.lastIndex, term: log.term(log.lastIndex) ?? 0 } : null;
  const { identity } = host.home;
  cluster.crash(number);
  const others = [1, 2, 3].filter((other) => other !== number);
  const request: RecoveryRequest = {
    action,
    name: `m${number}`,
    peerURLs: [host.url],
    createdMs: cluster.clock.wallMs(),
    data: identity && { incarnation: identity.incarnation, last },
    accepted: [],
    members: others.map((other) => ({ name: `m${other}`, peerURLs: [cluster.host(other).url] })),
    revisionGap: 'on',
    skipEntry: '',
    point: action === 'restore' ? POINT : null,
    ...more,
  };
  host.request = encodeRecoveryRequest(request);
  return request;
}

const queryPeer: NonNullable<HostOptions['queryPeer']> = (url, _timeoutMs, done) => {
  const replica = [1, 2, 3].map((n) => cluster.host(n)).find((host) => host.url === url)
    ?.member?.replica;
  if (replica === undefined) return done(new Error('connection refused'));
  const { clusterId, memberId, commitIndex, machine, leaderId } = replica;
  const members = machine.members.map((one) => ({ ...one, hasStarted: true }));
  done({
    clusterId,
    memberId,
    commitIndex,
    members,
    hasLeader: leaderId !== 0n,
  } satisfies PeerReport);
};

function start(number: number): ReturnType<JoinCluster['start']> {
  return cluster.start(number, { queryPeer });
}

/** Returns the type of the plan with which the member has started. */
function started(number: number): string {
  const host = start(number);
  cluster.until(() => host.outcome !== null);
  return host.outcome instanceof Error
    ? host.outcome.message
    : assertDefined(host.outcome, 'set').type;
}

function loseQuorum(): void {
  for (const number of [2, 3]) cluster.crash(number);
  cluster.advance(3_000);
}

describe('continue', () => {
  it('forces a new cluster once', () => {
    loseQuorum();
    prepare(1, 'continue');
    expect(started(1)).toBe('force');
    cluster.untilVoting(1);
    expect(cluster.names).toEqual(['m1']);
    expect(cluster.host(1).request).toBeNull();
    cluster.crash(1);
    expect(started(1)).toBe('continue');
  });

  it('does nothing if the request survives a crash after the forced start', () => {
    loseQuorum();
    const request = prepare(1, 'continue');
    started(1);
    cluster.crash(1);
    cluster.host(1).request = encodeRecoveryRequest(request);
    expect(started(1)).toBe('continue');
  });

  it.each<[string, (request: RecoveryRequest) => Partial<RecoveryRequest>]>([
    ['another name', () => ({ name: 'staging' })],
    ['another address', () => ({ peerURLs: ['http://host:9'] })],
    ['other data', ({ data }) => ({ data: { incarnation: 7n, last: data?.last ?? null } })],
    [
      'another index',
      ({ data }) => ({ data: data && { ...data, last: { index: 1, term: data.last?.term ?? 0 } } }),
    ],
    [
      'another term',
      ({ data }) => ({
        data: data && { ...data, last: { index: data.last?.index ?? 0, term: 99 } },
      }),
    ],
    ['an empty directory', () => ({ data: null })],
    ['another hour', ({ createdMs }) => ({ createdMs: createdMs + HOUR_MS + 1 })],
  ])('is dropped if it was made for %s', (_name, change) => {
    loseQuorum();
    const request = prepare(1, 'continue');
    cluster.host(1).request = encodeRecoveryRequest({ ...request, ...change(request) });
    expect(started(1)).toBe('continue');
    expect(cluster.host(1).request).toBeNull();
  });

  it('starts as usual if the other members have a quorum, unless that risk was accepted', () => {
    prepare(1, 'continue');
    expect(started(1)).toBe('continue');
    cluster.untilVoting(1);
    cluster.advance(3_000);
    expect(cluster.names).toEqual(['m1', 'm2', 'm3']);
    prepare(1, 'continue', { accepted: ['live-quorum', 'lost-writes'] });
    expect(started(1)).toBe('force');
  });
});

describe('continue with --unsafe-skip-entry', () => {
  let skipEntry: string;
  const memberAt = (number: number) => assertDefined(cluster.host(number).member, 'it runs');
  const keysAt = (number: number): number => memberAt(number).replica.machine.store.keyCount;
  const untilServing = (): void =>
    cluster.until(() => cluster.host(1).member?.readiness.isOpen === true);

  /** The log is cut only after a flush. */
  function startWithSlowFlush(): void {
    start(1);
    cluster.until(() => cluster.host(1).member !== null);
    const { engine } = memberAt(1).replica;
    const flush = engine.flush.bind(engine);
    engine.flush = (done) => void cluster.clock.after(5_000, () => flush(done));
  }

  beforeEach(() => {
    const { replica, opened } = memberAt(1);
    for (const key of ['kept', 'skipped']) {
      const put = PutRequest.encode(PutRequest.create({ key: encodeUtf8(key) }));
      replica.propose(proposal(RequestField.PUT, put), 7_000, () => undefined);
    }
    cluster.until(() => keysAt(1) === 2);
    const [entry] = opened.log.readSync(replica.appliedIndex, replica.appliedIndex + 1, 1);
    skipEntry = entryId(assertDefined(entry, 'it is in the log'));
    // The state is not flushed, so the next start applies the entries again.
    for (const number of [2, 3]) cluster.wipe(number);
    prepare(1, 'continue', { skipEntry });
  });

  it('serves only once a restart no longer applies the entry', () => {
    startWithSlowFlush();
    untilServing();
    cluster.crash(1);
    expect(started(1)).toBe('continue');
    untilServing();
    expect(keysAt(1)).toBe(1);
  });

  it('admits a waiting member only once the entry is no longer in the log', () => {
    start(2);
    startWithSlowFlush();
    cluster.untilVoting(1, 2);
    expect([keysAt(1), keysAt(2)]).toEqual([1, 1]);
  });

  it('is not needed again after a crash before the member serves', () => {
    startWithSlowFlush();
    cluster.crash(1);
    expect(started(1)).toBe('continue');
    untilServing();
    expect(keysAt(1)).toBe(1);
    start(2);
    cluster.untilVoting(1, 2);
    expect(keysAt(2)).toBe(1);
  });

  describe('after a crash between the forced entries and the record of the skip', () => {
    beforeEach(() => {
      const host = cluster.host(1);
      const { request, record } = host;
      startWithSlowFlush();
      cluster.crash(1);
      Object.assign(host, { request, record });
    });

    it('is carried out again', () => {
      expect(started(1)).toBe('force');
      untilServing();
      expect(keysAt(1)).toBe(1);
    });

    it('can still be withdrawn', () => {
      cluster.host(1).request = null;
      expect(started(1)).toBe('continue');
      untilServing();
      expect(keysAt(1)).toBe(2);
    });
  });

  it('is dropped if the log has grown without a forced start', () => {
    const request = prepare(1, 'continue', { skipEntry });
    const data = request.data && { ...request.data, last: { index: 1, term: 1 } };
    cluster.host(1).request = encodeRecoveryRequest({ ...request, data });
    expect(started(1)).toBe('continue');
  });

  it('can be repeated after a crash before the member serves', () => {
    startWithSlowFlush();
    prepare(1, 'continue', { skipEntry });
    expect(started(1)).toBe('force');
    untilServing();
    expect(keysAt(1)).toBe(1);
  });

  it('advises withdrawing a request that is repeated after it has taken effect', () => {
    start(1);
    untilServing();
    prepare(1, 'continue', { skipEntry });
    expect(started(1)).toMatch(/no longer in the log; .*`conclavectl recover cancel`/);
    cluster.crash(1);
    cluster.host(1).request = null;
    expect(started(1)).toBe('continue');
  });
});

describe('rejoin', () => {
  it('moves the data aside, and joins as a new member', () => {
    const before = cluster.host(3).id;
    prepare(3, 'rejoin');
    start(3);
    cluster.untilVoting(3);
    expect(cluster.host(3)).toMatchObject({ movedAside: 1, request: null });
    expect(cluster.host(3).id).not.toBe(before);
  });

  it('keeps the data for as long as no other member has a leader', () => {
    prepare(3, 'rejoin');
    cluster.crash(2);
    cluster.advance(3_000);
    start(3);
    cluster.advance(10_000);
    expect(cluster.host(3)).toMatchObject({ movedAside: 0, outcome: null });
    expect(cluster.host(3).reason).toContain('no other member has a leader');
  });

  it('keeps the data of two followers that restart before their leader steps down', () => {
    const followers = [1, 2, 3].filter((number) => !cluster.host(number).member?.replica.isLeader);
    for (const number of followers) prepare(number, 'rejoin');
    for (const number of followers) start(number);
    cluster.advance(10_000);
    expect(followers.map((number) => cluster.host(number).movedAside)).toEqual([0, 0]);
  });

  it('counts a voter that has joined since the command ran', () => {
    prepare(3, 'rejoin', { members: [{ name: 'm1', peerURLs: [cluster.host(1).url] }] });
    start(3);
    cluster.untilVoting(3);
    expect(cluster.host(3).movedAside).toBe(1);
  });

  it('contacts the members that the command found, even if the configuration omits them', () => {
    const { url } = start(4);
    cluster.untilVoting(4);
    for (const number of [1, 2, 3]) cluster.crash(number);
    cluster.advance(3_000);
    prepare(4, 'continue');
    expect(started(4)).toBe('force');
    prepare(3, 'rejoin', { members: [{ name: 'm4', peerURLs: [url] }], accepted: ['no-quorum'] });
    start(3);
    cluster.untilVoting(3);
    expect(cluster.names).toEqual(['m3', 'm4']);
  });

  it('does not follow a bootstrap decision that lists this member', () => {
    cluster = new JoinCluster(3);
    cluster.route = (from) => (from.number === 3 ? null : 1);
    for (const number of [1, 2, 3]) start(number);
    cluster.untilVoting(1, 2);
    cluster.route = () => 1;
    prepare(3, 'rejoin');
    start(3);
    cluster.untilVoting(3);
    expect(cluster.host(3).outcome).toMatchObject({ type: 'join' });
  });

  it('advises withdrawing the request if a new cluster needs the vote of this member', () => {
    cluster = new JoinCluster(3);
    cluster.route = (from) => (from.number === 1 ? 1 : null);
    for (const number of [1, 2, 3]) start(number);
    cluster.until(() => cluster.host(1).member !== null);
    cluster.crash(2);
    prepare(3, 'rejoin');
    cluster.route = () => 1;
    start(3);
    cluster.until(() => cluster.host(3).advice.includes('conclavectl recover cancel'));
    cluster.crash(3);
    cluster.host(3).request = null;
    start(3);
    cluster.untilVoting(1, 3);
    expect(cluster.host(3).outcome).toMatchObject({ type: 'bootstrap' });
  });

  it('advises withdrawing the request only if all other initial members are empty', () => {
    cluster = new JoinCluster(3);
    prepare(3, 'rejoin');
    for (const number of [1, 3]) start(number);
    cluster.advance(10_000);
    expect(cluster.host(3).advice).not.toContain('recover cancel');
    start(2);
    cluster.until(() => cluster.host(3).advice.includes('conclavectl recover cancel'));
  });

  it('never bootstraps, however old the request is', () => {
    for (const number of [1, 2, 3]) cluster.wipe(number);
    prepare(3, 'rejoin', { createdMs: cluster.clock.wallMs() + 2 * HOUR_MS });
    for (const number of [1, 2, 3]) start(number);
    cluster.advance(10_000);
    expect([1, 2, 3].map((number) => cluster.host(number).outcome)).toEqual([null, null, null]);
  });
});

describe('restore', () => {
  const restored = (): (string | null)[] => [1, 2, 3].map((n) => cluster.host(n).restoring);

  it('waits for members that still run, also if the same point is restored again', () => {
    for (let round = 0; round < 2; round++) {
      for (const number of [1, 2, 3]) cluster.host(number).restoring = null;
      for (const number of [1, 2]) {
        prepare(number, 'restore');
        start(number);
        cluster.advance(number === 1 ? 60_000 : 5_000);
        expect(cluster.host(number).reason).toContain('still run on other data');
      }
      prepare(3, 'restore');
      start(3);
      cluster.untilVoting(1, 2, 3);
      expect(restored()).toEqual(['five', 'five', 'five']);
    }
  });

  it('does not form a cluster from different points', () => {
    for (const number of [1, 2]) prepare(number, 'restore');
    prepare(3, 'restore', { point: { label: 'the backup of revision 6', value: 'six' } });
    for (const number of [1, 2, 3]) start(number);
    cluster.advance(20_000);
    expect(restored()).toEqual([null, null, null]);
    expect(cluster.host(1).reason).toContain(
      'it has the backup of revision 6, but this member has the backup of revision 5',
    );
  });

  it('is repeated if the member crashes during it', () => {
    for (const number of [1, 2, 3]) prepare(number, 'restore');
    for (const number of [1, 2]) start(number);
    cluster.start(3, { stalls: true });
    cluster.until(() => cluster.host(3).restoring !== null);
    cluster.crash(3);
    expect(started(3)).toBe('restore');
    expect(cluster.host(3)).toMatchObject({ movedAside: 1, request: null });
  });
});

describe('the file', () => {
  const VERSION_1 =
    'conclave-recovery-request 1 5d0a0b1b\n{"action":"restore","name":"m1","peerURLs":["http://host:1"],"createdMs":1798730000000,"data":{"incarnation":"ab","last":{"index":9,"term":2}},"accepted":["lost-writes"],"members":[],"revisionGap":"on","skipEntry":"","point":{"label":"the backup of revision 5","value":"five"}}\n';

  it('is read in version 1', () => {
    const request = assertDefined(decodeRecoveryRequest(encodeUtf8(VERSION_1)), 'valid');
    expect(request).toMatchObject({
      action: 'restore',
      data: { incarnation: 0xabn },
      point: POINT,
    });
    expect(decodeUtf8(encodeRecoveryRequest(request))).toBe(VERSION_1);
  });

  it.each([
    ['damaged', VERSION_1.replace('m1', 'm2')],
    ['of a later version', VERSION_1.replace('request 1', 'request 2')],
  ])('stops the member if it is %s', (_name, text) => {
    cluster.crash(1);
    cluster.host(1).request = encodeUtf8(text);
    expect(started(1)).toContain('conclavectl recover cancel');
  });
});

test('an empty directory does not start with a request for another address', () => {
  prepare(1, 'restore', { peerURLs: ['http://host:9'] });
  const { request } = cluster.host(1);
  cluster.wipe(1);
  cluster.host(1).request = request;
  expect(started(1)).toContain('has no data to start on');
  expect(cluster.host(1).request).toBe(request);
});
