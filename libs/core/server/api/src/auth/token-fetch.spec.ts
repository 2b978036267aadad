/** The requests and responses of `TokenSync`, with peers that the test controls. */
import { type ClientCallEvents, Status, type StatusCode } from '@conclave/base';
import { TokenFetchRequest, TokenFetchResponse, TokensService } from '@conclave/wire';
import { SecuredBench } from '../testing/secured-bench.js';

const FETCH = TokensService.fetch.path;
const tokenAt = (index: number, letter = 'A'): string => `${letter.repeat(16)}.${index}`;
const [A, B] = [tokenAt(1), tokenAt(1, 'B')];

interface PeerCall {
  readonly method: string;
  request: Uint8Array;
  isCancelled: boolean;
  respond(tokens: readonly string[], code?: StatusCode): void;
}

function setUp(peerIds = [21n, 22n], bench = new SecuredBench().enable()) {
  const { replica } = bench;
  const calls: PeerCall[] = [];
  const ignore = (): void => undefined;
  const open = (method: string, _metadata: unknown, _ms: unknown, events: ClientCallEvents) => {
    const call: PeerCall = {
      method,
      request: new Uint8Array(0),
      isCancelled: false,
      respond(found, code = Status.OK) {
        const tokens = found.map((token) => ({ token, username: 'ann', remainingMs: 300_000 }));
        if (tokens.length > 0) events.message(TokenFetchResponse.encode({ tokens }));
        events.ended(code, '');
      },
    };
    calls.push(call);
    const send = (bytes: Uint8Array): boolean => (call.request = bytes) !== null;
    const cancel = (): void => void (call.isCancelled = true);
    return { send, cancel, halfClose: ignore, pauseInput: ignore, resumeInput: ignore };
  };
  for (const id of peerIds) {
    replica.addMember(id, '');
    replica.others.set(id, { open });
  }
  const sync = bench.api.context.tokenSync;
  const recover = (...tokens: string[]) => {
    const done = jest.fn();
    sync.recover(tokens, done);
    return done;
  };
  const pollAfter = (ms: number): void => {
    replica.clock.run(ms);
    sync.poll();
  };
  return { bench, replica, tokens: replica.machine.tokens, sync, calls, recover, pollAfter };
}

describe('fetching missing tokens', () => {
  test('requests only tokens whose login is applied', () => {
    const { replica, calls, recover } = setUp([21n]);
    const { appliedIndex } = replica;
    const others = ['malformed', tokenAt(appliedIndex + 1)];
    expect(recover(...others)).toHaveBeenCalledTimes(1);
    recover(...others, tokenAt(appliedIndex));
    expect(calls.map(({ request }) => TokenFetchRequest.decode(request))).toEqual([
      { tokens: [tokenAt(appliedIndex)], appliedIndex },
    ]);
  });

  test('ends once, as soon as all tokens are found', () => {
    const { calls, recover } = setUp([21n, 22n, 23n]);
    const done = recover(A, B);
    const counts = [[A], [B], []].map((found, i) => {
      calls[i]?.respond(found);
      return done.mock.calls.length;
    });
    expect([counts, calls.length]).toEqual([[0, 1, 1], 3]);
  });

  test('ignores a token whose login is not applied, and the response of a failed call', () => {
    const { calls, recover, tokens } = setUp();
    recover(A);
    calls[0]?.respond([tokenAt(999)]);
    calls[1]?.respond([A], Status.UNAVAILABLE);
    expect([tokens.list(), calls.length]).toEqual([[], 2]);
  });

  test('is tried three times if revocations keep invalidating the response', () => {
    const { calls, recover, tokens } = setUp([21n]);
    const done = recover(A);
    for (let i = 0; i < 5; i++) {
      tokens.revokeUser('eve');
      calls[i]?.respond([A]);
    }
    expect([calls.length, done.mock.calls.length, tokens.size]).toEqual([3, 1, 0]);
  });

  test('has at most 1,024 requests in flight to each member', () => {
    const { calls, recover } = setUp();
    for (let i = 0; i < 1_024; i++) recover(A);
    const isRejected = (): boolean => recover(A).mock.calls.length === 1;
    const rejections = [0, 1].map((i) => {
      calls[i]?.respond([]);
      return isRejected();
    });
    expect([...rejections, isRejected()]).toEqual([true, false, true]);
  });

  test('cancels a call after an election timeout, and counts its late response once', () => {
    const { replica, calls, recover, tokens } = setUp([21n]);
    const done = recover(A);
    replica.clock.run(replica.electionMs);
    calls[0]?.respond([A]);
    expect([calls[0]?.isCancelled, done.mock.calls.length, tokens.size]).toEqual([true, 1, 0]);
  });

  test('waits for a link only to a connected member, and for an election timeout at most', () => {
    const { replica, calls, recover } = setUp([21n]);
    const channel = replica.others.get(21n)!;
    replica.others.clear();
    expect(recover(A)).toHaveBeenCalledTimes(1);
    replica.connectedMs.set(21n, 1);
    const done = recover(A);
    replica.advance(replica.electionMs - 10);
    expect(done).not.toHaveBeenCalled();
    replica.others.set(21n, channel);
    replica.advance(100);
    expect([done.mock.calls.length, calls]).toEqual([1, []]);
  });

  test('does not call the member itself', () => {
    const { replica, recover } = setUp([]);
    const memberChannel = jest.spyOn(replica, 'memberChannel');
    expect(recover(A)).toHaveBeenCalledTimes(1);
    expect(memberChannel).not.toHaveBeenCalled();
  });
});

describe('restoring all tokens', () => {
  test('waits for every member, and keeps the order of use', () => {
    const { calls, pollAfter, tokens } = setUp();
    pollAfter(0);
    calls[0]?.respond([], Status.UNAVAILABLE);
    calls[1]?.respond([A, B]);
    pollAfter(5_000);
    expect([tokens.list(), calls.length]).toEqual([[A, B], 2]);
  });

  test.each([
    [Status.OK, 1],
    [Status.UNAVAILABLE, 2],
  ])('after status %d makes %d attempts, an election timeout apart', (code, attempts) => {
    const { replica, calls, pollAfter } = setUp([21n]);
    pollAfter(0);
    pollAfter(10);
    calls[0]?.respond([], code);
    pollAfter(replica.electionMs - 1);
    expect(calls).toHaveLength(1);
    pollAfter(1);
    expect(calls).toHaveLength(attempts);
  });

  test('is complete at once on the only member', () => {
    const { bench, pollAfter } = setUp([]);
    pollAfter(0);
    const { calls } = setUp([21n], bench);
    pollAfter(5_000);
    expect(calls).toEqual([]);
  });

  test('waits until a snapshot is loaded', () => {
    const { replica, calls, pollAfter } = setUp([21n]);
    const loading = jest.spyOn(replica.machine, 'appliedIndex', 'get').mockReturnValue(0);
    pollAfter(0);
    expect(calls).toEqual([]);
    loading.mockRestore();
    pollAfter(replica.electionMs);
    expect(calls).toHaveLength(1);
  });

  test('does not start while authentication is disabled', () => {
    const { calls, pollAfter } = setUp([21n], new SecuredBench());
    pollAfter(0);
    expect(calls).toEqual([]);
  });
});

test('uses are reported in batches, 50 ms apart', () => {
  const { calls, pollAfter, tokens } = setUp([21n]);
  pollAfter(0);
  tokens.add(A, 'ann', 0, 1_000);
  tokens.use(A, 0);
  const reports = [49, 1].map((ms) => {
    pollAfter(ms);
    return calls.filter(({ method }) => method === TokensService.renew.path).length;
  });
  expect(reports).toEqual([0, 1]);
});

test('the token of open calls is renewed once per report interval until the last one ends', () => {
  const { sync, pollAfter, tokens } = setUp([]);
  const releases = [sync.hold(A), sync.hold(A)];
  const use = jest.spyOn(tokens, 'use');
  for (const ms of [0, tokens.reportIntervalMs - 1, 1]) pollAfter(ms);
  for (const release of releases) release();
  pollAfter(tokens.reportIntervalMs);
  expect(use.mock.calls).toEqual([
    [A, 0],
    [A, tokens.reportIntervalMs],
  ]);
});

test('a reported token that this member lacks is fetched, and one that it has is not', () => {
  const { bench, calls, tokens } = setUp([21n]);
  tokens.add(A, 'ann', 0);
  bench.ok(TokensService.renew.path, { tokens: [A, B] });
  expect(calls.map(({ request }) => TokenFetchRequest.decode(request).tokens)).toEqual([[B]]);
});

describe('responding to a fetch', () => {
  const fetched = (bench: SecuredBench, tokens: string[] = []): string[] =>
    bench.ok(FETCH, { tokens }).tokens.map(({ token }: { token: string }) => token);

  test('returns no token while the log is replayed', () => {
    const { bench, tokens } = setUp([]);
    tokens.add(A, 'ann', 0);
    expect(fetched(bench)).toEqual([]);
  });

  test("fails if this member does not reach the requester's index", () => {
    const status = setUp([]).bench.status(FETCH, { appliedIndex: 999 });
    expect(status).toBe('14 etcdserver: request timed out');
  });

  test('returns the valid ones of the requested tokens', () => {
    const { bench, tokens, pollAfter } = setUp([]);
    pollAfter(0);
    for (const token of [A, B]) tokens.add(token, 'ann', 0);
    expect(fetched(bench, ['unknown', A])).toEqual([A]);
  });

  test('returns the most recently used tokens, up to 640 Ki characters', () => {
    const { bench, tokens, pollAfter } = setUp([]);
    pollAfter(0);
    for (const token of ['a', 'b', 'c']) tokens.add(token, 'u'.repeat(320 * 1024 - 1), 0);
    expect(fetched(bench)).toEqual(['c', 'b']);
  });
});
