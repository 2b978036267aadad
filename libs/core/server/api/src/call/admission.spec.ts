import {
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  encodeUtf8,
  peerAt,
} from '@conclave/base';
import type { CallFailure, ReplicaErrorCode } from '@conclave/replica';
import { METHOD_ROWS } from '@conclave/wire';
import { SecuredBench } from '../testing/secured-bench.js';
import { HeldStream, awaitAdmission, mayBegin } from './admission.js';
import { CallScope } from './call-scope.js';

/** This method requires the root role, and only admission checks that. */
const HASH = '/etcdserverpb.Maintenance/Hash';
const WATCH = '/etcdserverpb.Watch/Watch';
const LOGIN = '/etcdserverpb.Auth/Authenticate';
const DENIED = 'etcdserver: permission denied';
const BAD_TOKEN = 'etcdserver: invalid auth token';

const tokenAt = (index: number): Metadata => new Map([['token', `AbCdEfGhIjKlMnOp.${index}`]]);

function scopeOf(method: string, metadata: Metadata): CallScope {
  const headers = { method, metadata, timeoutMs: null, peer: peerAt('test') };
  return new CallScope(
    METHOD_ROWS.find(({ path }) => path === method)!,
    headers,
  );
}

/** Starts an admission. `results` receives `admitted` or the message of the failure. */
function admit(bench: SecuredBench, method: string, metadata: Metadata) {
  const results: string[] = [];
  const cancel = awaitAdmission(bench.api.context, scopeOf(method, metadata), (failure) => {
    results.push(failure?.message ?? 'admitted');
  });
  return { results, cancel };
}

/** Replaces each step that admission can wait for with one that the test completes. */
function holdSteps({ replica, api }: SecuredBench) {
  const steps = {
    reads: [] as ((error: ReplicaErrorCode | null) => void)[],
    applies: [] as ((isApplied: boolean) => void)[],
    fetches: [] as (() => void)[],
    cancel: jest.fn(),
  };
  replica.linearizableRead = (_timeoutMs, done) => {
    steps.reads.push(done);
    return steps.cancel;
  };
  replica.whenApplied = (_index, _timeoutMs, done) => {
    steps.applies.push(done);
    return steps.cancel;
  };
  api.context.tokenSync.recover = (_tokens, done) => void steps.fetches.push(done);
  return steps;
}

describe('a call that waits for an election', () => {
  function waiting(user: string) {
    const bench = new SecuredBench().enable();
    const metadata = new Map([...bench.loginAs(user), ['hasleader', 'true']]);
    const { replica } = bench;
    replica.lead(0n);
    replica.electionLeftMs = 500;
    const call = bench.call(HASH, {}, metadata);
    expect(call.ended).toBeNull();
    const elect = (leaderId: bigint): void => {
      replica.electionLeftMs = 0;
      replica.lead(leaderId);
      replica.tasks.run();
    };
    return { bench, replica, metadata, call, elect };
  }

  test.each([
    ['root', ''],
    ['eve', DENIED],
  ])('is checked for permission afterwards: %s', (user, message) => {
    const { replica, call, elect } = waiting(user);
    elect(replica.memberId);
    expect(call.ended?.message).toBe(message);
  });

  test('is denied if its permission was revoked during the wait', () => {
    const { replica, call, elect } = waiting('root');
    replica.machine.tokens.revokeUser('root');
    elect(replica.memberId);
    expect(call.ended?.message).toBe(BAD_TOKEN);
  });

  test('keeps waiting while the election continues, and fails when it ends without a leader', () => {
    const { replica, call, elect } = waiting('root');
    replica.lead(0n);
    replica.tasks.run();
    expect(call.ended).toBeNull();
    elect(0n);
    expect(call.ended?.message).toBe('etcdserver: no leader');
  });

  test('is rejected if the member cannot serve it after the wait', () => {
    const { replica, call, elect } = waiting('root');
    replica.isLearner = true;
    elect(replica.memberId);
    expect(call.ended?.message).toContain('not supported for learner');
  });

  test('does not then wait for a login while authentication is disabled', () => {
    const bench = new SecuredBench();
    const { replica } = bench;
    replica.lead(0n);
    const { results } = admit(bench, HASH, new Map([...tokenAt(999), ['hasleader', 'true']]));
    replica.lead(replica.memberId);
    expect(results).toEqual(['admitted']);
  });

  test('is not admitted after it was cancelled', () => {
    const { bench, replica, metadata, elect } = waiting('root');
    const { results, cancel } = admit(bench, HASH, metadata);
    replica.lead(0n);
    cancel();
    elect(replica.memberId);
    expect(results).toEqual([]);
  });
});

describe('a call begins at once', () => {
  const begins = (bench: SecuredBench, method: string, metadata: Metadata): boolean =>
    mayBegin(bench.api.context, scopeOf(method, metadata));

  test('with any token while authentication is disabled, but not while a snapshot loads', () => {
    const bench = new SecuredBench();
    expect(begins(bench, HASH, tokenAt(999))).toBe(true);
    bench.replica.machine.auth.reset();
    expect(begins(bench, HASH, new Map())).toBe(false);
  });

  test('as a watch stream while authentication is disabled, unless its login is not applied yet', () => {
    const bench = new SecuredBench();
    expect([1, 999].map((index) => begins(bench, WATCH, tokenAt(index)))).toEqual([true, false]);
  });

  test('if its caller has permission, and a watch stream unless its token must be fetched', () => {
    const bench = new SecuredBench().enable();
    const callers = [bench.loginAs('root'), bench.loginAs('eve'), tokenAt(1)];
    expect(callers.map((one) => begins(bench, HASH, one))).toEqual([true, false, false]);
    expect(callers.map((one) => begins(bench, WATCH, one))).toEqual([true, true, false]);
  });
});

describe('a call with an unknown token', () => {
  function waitingForLogin(method = HASH) {
    const bench = new SecuredBench().enable();
    const steps = holdSteps(bench);
    const metadata = tokenAt(bench.replica.appliedIndex + 1);
    const addToken = (): void =>
      bench.replica.machine.tokens.add(metadata.get('token')!, 'root', 0);
    return { steps, addToken, ...admit(bench, method, metadata) };
  }

  test('waits for its login although the leader cannot be reached, and is admitted once', () => {
    const { steps, addToken, results } = waitingForLogin();
    steps.reads[0]?.('no-leader');
    expect([results, steps.fetches]).toEqual([[], []]);
    addToken();
    steps.applies[0]?.(true);
    steps.reads[0]?.(null);
    expect(results).toEqual(['admitted']);
  });

  test('stops waiting for its login if a linearizable read does not find it', () => {
    const { steps } = waitingForLogin();
    steps.reads[0]?.(null);
    expect(steps.fetches).toHaveLength(1);
  });

  test('does not wait for a login that is applied, and is admitted without a read once fetched', () => {
    const bench = new SecuredBench().enable();
    const steps = holdSteps(bench);
    const metadata = tokenAt(bench.replica.appliedIndex);
    const { results } = admit(bench, HASH, metadata);
    bench.replica.machine.tokens.add(metadata.get('token')!, 'root', 0);
    steps.fetches[0]?.();
    expect([results, steps.applies, steps.reads]).toEqual([['admitted'], [], []]);
  });

  test('does not fetch it for a method that needs no user', () => {
    const { steps, results } = waitingForLogin(LOGIN);
    steps.applies[0]?.(true);
    expect(results).toEqual(['admitted']);
  });

  test.each([0, 1, 2])('does nothing more if it is cancelled after %d steps', (completed) => {
    const { steps, results, cancel } = waitingForLogin();
    const order = [
      () => steps.applies[0]?.(true),
      () => steps.fetches[0]?.(),
      () => steps.reads[1]?.(null),
    ];
    for (const step of order.slice(0, completed)) step();
    const started = [steps.fetches.length, steps.reads.length];
    cancel();
    expect(steps.cancel).toHaveBeenCalledTimes(steps.applies.length + steps.reads.length);
    order[completed]?.();
    expect([results, steps.fetches.length, steps.reads.length]).toEqual([[], ...started]);
  });
});

test('a permission that was just granted on another member admits a call', () => {
  const bench = new SecuredBench().enable();
  const eve = bench.loginAs('eve');
  const steps = holdSteps(bench);
  const { results } = admit(bench, HASH, eve);
  const request = { user: 'eve', role: 'root' };
  bench.replica.machine.auth.change({ type: 'user-grant-role', request });
  steps.reads[0]?.(null);
  expect([results, steps.fetches]).toEqual([['admitted'], []]);
});

test("the lock service denies a call with etcd's status code UNKNOWN", () => {
  const bench = new SecuredBench().enable();
  const request = { name: encodeUtf8('a') };
  expect(bench.status('/v3lockpb.Lock/Lock', request, tokenAt(1))).toBe(`2 ${BAD_TOKEN}`);
});

describe('a held stream', () => {
  function held() {
    const events: string[] = [];
    const record = (name: string) => () => void events.push(name);
    const call = {
      pauseInput: record('pause'),
      resumeInput: record('resume'),
      end: record('fail'),
    };
    const handler: ServerCallEvents = {
      message: record('message'),
      halfClosed: record('half-closed'),
      cancelled: record('cancelled'),
      drained: record('drained'),
    };
    let decide: (failure: CallFailure | null) => void;
    const stream = new HeldStream(
      call as unknown as ServerCall,
      (done) => {
        decide = done;
        return record('stop waiting');
      },
      () => handler,
    );
    return { events, call, stream, decide: decide! };
  }
  const MESSAGE = Uint8Array.of(1);

  test('pauses its input once', () => {
    const { events, stream, decide } = held();
    stream.message(MESSAGE);
    stream.message(MESSAGE);
    stream.drained();
    decide(null);
    expect(events).toEqual(['pause', 'resume', 'message', 'message']);
  });

  test('passes each event on after it is admitted', () => {
    const { events, stream, decide } = held();
    decide(null);
    stream.message(MESSAGE);
    stream.drained();
    stream.halfClosed();
    stream.cancelled();
    expect(events).toEqual(['message', 'drained', 'half-closed', 'cancelled']);
  });

  test('buffers nothing after it is rejected', () => {
    const { events, stream, decide } = held();
    decide({ code: 7, message: DENIED });
    stream.message(MESSAGE);
    expect(events).toEqual(['fail']);
  });

  test('stops waiting when it is cancelled', () => {
    const { events, stream } = held();
    stream.cancelled();
    expect(events).toEqual(['stop waiting']);
  });

  test('cancels its handler if resuming the input delivers a cancellation', () => {
    const { events, call, stream, decide } = held();
    call.resumeInput = () => void stream.cancelled();
    stream.message(MESSAGE);
    decide(null);
    expect(events).toEqual(['pause', 'stop waiting', 'cancelled']);
  });
});

test('delivers buffered messages before the input that resuming releases', () => {
  const events: string[] = [];
  let applied = (): void => undefined;
  const handler: ServerCallEvents = {
    message: ([first]) => void events.push(`message ${first}`),
    halfClosed: () => void events.push('end'),
    cancelled: () => void events.push('cancelled'),
    drained: () => undefined,
  };
  // Like a gRPC call, this delivers pending input synchronously when it is resumed.
  const call = {
    pauseInput: () => void events.push('pause'),
    resumeInput: () => {
      held.message(Uint8Array.of(2));
      held.halfClosed();
    },
  } as unknown as ServerCall;
  const held = new HeldStream(
    call,
    (done) => {
      applied = () => done(null);
      return () => undefined;
    },
    () => handler,
  );
  held.message(Uint8Array.of(1));
  expect(events).toEqual(['pause']);
  applied();
  expect(events).toEqual(['pause', 'message 1', 'message 2', 'end']);
});
