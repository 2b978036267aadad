/**
 * Sends the same requests from random users with random permissions to the API layer and to etcd,
 * while authentication is enabled and disabled. Compares codes, messages and responses.
 *
 * SEED=n replays a run; CALLS=n makes it longer.
 */
import { EMPTY_METADATA, type Metadata, Random, Status } from '@conclave/base';
import { Feature } from '@conclave/statemachine';
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { AuthenticateResponse, METHODS_BY_PATH } from '@conclave/wire';
import { Bench, requestBytes } from '../../../../libs/core/server/api/src/testing/bench.js';
import { type AuthCall, RandomAuthCalls, USERS } from '../testing/etcd/random-auth-calls.js';
import { ReferenceEtcd, STOCK_LIMITS } from '../testing/etcd/reference-etcd.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

const CALLS = Number(process.env['CALLS'] ?? 1_500);
const OUTCOMES = ['allowed', 'off', 'etcdserver: permission denied'];
const AUTHENTICATE = '/etcdserverpb.Auth/Authenticate';
const WRONG = 'AbCdEfGhIjKlMnOp.1';

type Fields = Record<string, unknown>;

interface Tokens {
  readonly ours: string;
  readonly theirs: string;
}

/** Both servers, and each user's tokens. */
class Pair {
  readonly bench = new Bench();
  readonly #etcd: ReferenceEtcd;
  readonly #tokens = new Map<string, Tokens>();

  constructor(etcd: ReferenceEtcd) {
    this.#etcd = etcd;
    this.bench.replica.raiseFeature(Feature.AUTH);
  }

  get isOn(): boolean {
    return this.bench.replica.machine.auth.enabled;
  }

  async ask({ user, method, fields }: AuthCall): Promise<{ ours: unknown; theirs: unknown }> {
    const tokens = await this.#tokensOf(user);
    const bytes = requestBytes(method, fields);
    const metadata: Metadata = tokens === null ? EMPTY_METADATA : new Map([['token', tokens.ours]]);
    const call = this.bench.raw(method, bytes, metadata);
    const { code, message } = call.ended ?? { code: -1, message: 'no response' };
    // The password changed or the user was deleted. The next login shows which.
    if (code === Status.UNAUTHENTICATED) this.#tokens.delete(user);
    const response = await this.#etcd.client.tryCallBytes(
      method,
      bytes,
      tokens === null ? {} : { token: tokens.theirs },
    );
    return {
      ours: comparable(method, code, message, call.messages[0] ?? null),
      theirs: response.ok
        ? comparable(method, 0, '', response.body)
        : comparable(method, response.code, response.text, null),
    };
  }

  /** Logs in to both servers, which must return the same result. */
  async login(name: string): Promise<void> {
    const request = requestBytes(AUTHENTICATE, { name, password: name });
    const theirs = await this.#etcd.client.tryCallBytes(AUTHENTICATE, request);
    const call = this.bench.raw(AUTHENTICATE, request);
    const code = theirs.ok ? 0 : theirs.code;
    expect({ name, ...call.ended }).toEqual({ name, code, message: theirs.ok ? '' : theirs.text });
    if (!theirs.ok) return void this.#tokens.delete(name);
    const token = (body: Uint8Array): string => AuthenticateResponse.decode(body).token;
    const ours = token(call.messages[0] as Uint8Array);
    this.#tokens.set(name, { ours, theirs: token(theirs.body) });
  }

  async #tokensOf(user: string): Promise<Tokens | null> {
    if (!this.isOn || user === '') return null;
    if (user !== '?' && !this.#tokens.has(user)) await this.login(user);
    return this.#tokens.get(user) ?? { ours: WRONG, theirs: WRONG };
  }
}

/** Removes the IDs and the term, which may differ. */
function comparable(method: string, code: number, text: string, body: Uint8Array | null): unknown {
  if (body === null) return { code, text };
  const response = METHODS_BY_PATH.get(method)?.response.decode(body) as Fields;
  const header = response['header'] as { revision: number } | null;
  return { code, response: { ...response, header: header?.revision ?? null } };
}

describe(`against etcd ${PEER_ETCD.name}`, () => {
  let etcd: ReferenceEtcd;
  beforeEach(async () => {
    etcd = await ReferenceEtcd.start([...STOCK_LIMITS, '--bcrypt-cost', '4']);
  });
  afterEach(async () => {
    await etcd.stop();
  });

  const testCalls = sampledEach<number>(test, [CALLS], [4_000]);

  testCalls(
    '%i calls of random users get the same responses',
    async (count) => {
      const seed = testSeed(process.env);
      console.log(`auth-differential: SEED=${seed}`);
      const random = new Random(seed);
      const calls = new RandomAuthCalls(random.fork());
      const pair = new Pair(etcd);
      const outcomes = new Map<string, number>();
      const rare = (): string[] =>
        OUTCOMES.filter((text) => (outcomes.get(text) ?? 0) <= count / 50);
      // Some seeds need more calls to cover each important outcome.
      for (let i = 0; i < count || (i < 20_000 && rare().length > 0); i++) {
        if (pair.isOn && random.chance(0.05)) await pair.login(random.pick(USERS));
        const call = calls.next(pair.isOn);
        const { ours, theirs } = await pair.ask(call);
        const note = { at: `SEED=${seed} call ${i}`, ...call };
        expect({ ...note, got: ours }).toEqual({ ...note, got: theirs });
        const text = (ours as { text?: string }).text ?? (pair.isOn ? 'allowed' : 'off');
        outcomes.set(text, (outcomes.get(text) ?? 0) + 1);
      }
      expect(rare()).toEqual([]);
    },
    600_000,
  );
});
