import { type Channel, encodeUtf8, peerAt } from '@conclave/base';
import { TokenRenewRequest, TokensService } from '@conclave/wire';
import { type TestCall, requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const TTL_MS = 300_000;
const STEP_MS = 5_000;
/** Not the fake replica's own member ID, which is also its leader's. */
const PEER_IDS = [21n, 22n];
const RANGE = '/etcdserverpb.KV/Range';
const WATCH = '/etcdserverpb.Watch/Watch';
const KEY = { key: encodeUtf8('a') };
const VALID = '0 ';
const INVALID = '16 etcdserver: invalid auth token';

/** Three members that have applied the same log, including one login by ann. */
class Members {
  readonly all = [0, 1, 2].map(() => new SecuredBench());
  readonly down = new Set<SecuredBench>();
  /** Members of a release without the conclave.Tokens service. */
  readonly old = new Set<SecuredBench>();
  readonly token: string;
  peerCalls = 0;

  constructor() {
    for (const bench of this.all) {
      for (const [i, peer] of this.all.filter((other) => other !== bench).entries()) {
        const id = PEER_IDS[i] as bigint;
        bench.replica.addMember(id, `m${id}`);
        bench.replica.others.set(id, this.#channelTo(peer));
      }
      bench.enable();
    }
    this.advance(STEP_MS);
    const [token] = this.all.map((bench) => bench.loginAs('ann').get('token') as string);
    this.token = token as string;
  }

  member(i: number): SecuredBench {
    return this.all[i] as SecuredBench;
  }

  /** Calls `eachStep` and polls the running members every `STEP_MS`. */
  advance(ms: number, eachStep?: () => void): void {
    for (let leftMs = ms; leftMs > 0; leftMs -= STEP_MS) {
      for (const { replica } of this.all) replica.clock.run(STEP_MS);
      eachStep?.();
      for (const bench of this.all) if (!this.down.has(bench)) bench.api.poll();
      this.settle();
    }
  }

  settle(): void {
    for (let round = 0; round < 4; round++) for (const { replica } of this.all) replica.tasks.run();
  }

  open(i: number, method: string): TestCall {
    return this.member(i).open(method, new Map([['token', this.token]]));
  }

  range(i: number): string {
    const call = this.open(i, RANGE);
    call.events?.message(requestBytes(RANGE, KEY));
    this.settle();
    return `${call.ended?.code} ${call.ended?.message}`;
  }

  has(i: number): boolean {
    const { machine, nowMs } = this.member(i).replica;
    return machine.tokens.peek(this.token, nowMs) !== null;
  }

  /** What a restart or a snapshot does to a member's tokens. */
  loseTokens(i: number): void {
    this.member(i).replica.machine.tokens.clear();
  }

  changePassword(i: number): void {
    const bench = this.member(i);
    const request = { name: 'ann', password: 'new' };
    bench.ok('/etcdserverpb.Auth/UserChangePassword', request, bench.loginAs('root'));
  }

  /** A member that is down never responds. */
  #channelTo(peer: SecuredBench): Channel {
    const ignore = (): void => undefined;
    return {
      open: (method, metadata, timeoutMs, events) => {
        this.peerCalls++;
        const known = this.old.has(peer) ? '/conclave.Unknown/Method' : method;
        const server = this.down.has(peer)
          ? null
          : peer.api.open({
              headers: { method: known, metadata, timeoutMs, peer: peerAt('member') },
              send: (bytes) => {
                events.message(bytes);
                return true;
              },
              end: (code, message) => events.ended(code, message),
              pauseInput: ignore,
              resumeInput: ignore,
            });
        return {
          send: (bytes) => {
            server?.message(bytes);
            return true;
          },
          halfClose: () => server?.halfClosed(),
          cancel: () => server?.cancelled(),
          pauseInput: ignore,
          resumeInput: ignore,
        };
      },
    };
  }
}

test('a token in use on one member stays valid on the others after that member fails', () => {
  const members = new Members();
  members.advance(3 * TTL_MS, () => expect(members.range(0)).toBe(VALID));
  members.down.add(members.member(0));
  expect([members.range(1), members.range(2)]).toEqual([VALID, VALID]);
});

test('a token expires on every member one TTL after its last use', () => {
  const members = new Members();
  members.advance(TTL_MS, () => members.range(0));
  members.advance(TTL_MS / 2);
  // Restoring the token must not extend its lifetime.
  members.loseTokens(1);
  members.advance(STEP_MS);
  expect(members.has(1)).toBe(true);
  members.advance(TTL_MS / 2);
  expect([0, 1, 2].map((i) => members.range(i))).toEqual([INVALID, INVALID, INVALID]);
});

test('constant use causes ten reports per TTL, and an idle cluster none', () => {
  const members = new Members();
  members.peerCalls = 0;
  members.advance(TTL_MS, () => members.range(0));
  members.advance(TTL_MS);
  expect(members.peerCalls).toBe(10 * PEER_IDS.length);
});

test.each([
  WATCH,
  '/etcdserverpb.Lease/LeaseKeepAlive',
  '/v3electionpb.Election/Observe',
  '/v3electionpb.Election/Campaign',
  '/v3lockpb.Lock/Lock',
])('an open call of %s keeps its token valid until it ends', (method) => {
  const members = new Members();
  const [first, second] = [members.open(0, method), members.open(0, method)];
  if (method.endsWith('/Lock') || method.endsWith('/Campaign')) {
    // A unary call starts with its request. These stop at the quota check, and so stay open.
    members.member(0).api.context.quotas.admit = () => null;
    const request = requestBytes(method, { name: KEY.key, lease: 1n });
    for (const call of [first, second]) call.events?.message(request);
  }
  first.events?.cancelled();
  members.advance(2 * TTL_MS);
  expect([0, 1, 2].map((i) => members.has(i))).toEqual([true, true, true]);
  second.events?.cancelled();
  members.advance(TTL_MS);
  expect([0, 1, 2].map((i) => members.has(i))).toEqual([false, false, false]);
});

test('a member that lacks a token fetches it, without waiting for a member that is down', () => {
  const members = new Members();
  members.down.add(members.member(0));
  members.loseTokens(1);
  expect(members.range(1)).toBe(VALID);
  members.loseTokens(1);
  members.open(1, WATCH);
  members.settle();
  expect(members.has(1)).toBe(true);
});

test('a token survives a rolling restart during which it is not used', () => {
  const members = new Members();
  for (const i of [0, 1, 2]) {
    members.loseTokens(i);
    members.advance(STEP_MS);
  }
  expect(members.range(0)).toBe(VALID);
});

test('logins that are replayed at start-up do not make their tokens valid again', () => {
  const bench = new SecuredBench().enable();
  const replayed = bench.loginAs('ann');
  bench.api.poll();
  expect(bench.status(RANGE, KEY, replayed)).toBe(INVALID);
});

test('a member that has not applied a revocation cannot undo it on the others', () => {
  const members = new Members();
  members.changePassword(0);
  const report = TokenRenewRequest.encode({ tokens: [members.token] });
  members.member(0).raw(TokensService.renew.path, report);
  members.settle();
  expect([members.has(1), members.range(0)]).toEqual([true, INVALID]);
});

test('a revocation that is applied during a fetch wins', () => {
  const members = new Members();
  members.loseTokens(0);
  const call = members.open(0, RANGE);
  call.events?.message(requestBytes(RANGE, KEY));
  members.changePassword(0);
  members.settle();
  expect([call.ended?.code, members.has(0)]).toEqual([16, false]);
});

test('members that are down or fail delay a rejection by one timeout at most', () => {
  const members = new Members();
  members.old.add(members.member(1));
  members.down.add(members.member(2));
  members.loseTokens(0);
  const call = members.open(0, RANGE);
  call.events?.message(requestBytes(RANGE, KEY));
  members.member(0).replica.advance(members.member(0).replica.electionMs + 10);
  expect(call.ended?.code).toBe(16);
});

test('a token from a login that a restore has lost is rejected at once', () => {
  const members = new Members();
  const lost = members.token.replace(/\d+$/, '999999');
  const call = members.member(0).open(RANGE, new Map([['token', lost]]));
  call.events?.message(requestBytes(RANGE, KEY));
  members.settle();
  expect(`${call.ended?.code} ${call.ended?.message}`).toBe(INVALID);
});
