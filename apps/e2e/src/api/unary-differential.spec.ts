/**
 * Sends the same unary requests to the API layer and to etcd, and compares codes, messages and
 * responses. Most random requests are malformed on purpose, to compare the order of validation.
 * Known differences from etcd 3.4 are avoided.
 *
 * SEED=n replays the random part.
 */
import { Random, encodeUtf8, fromByteString } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { Feature } from '@conclave/statemachine';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { METHODS_BY_PATH, PutRequest, RangeRequest, TxnRequest } from '@conclave/wire';
import { Bench, requestBytes } from '../../../../libs/core/server/api/src/testing/bench.js';
import { ReferenceEtcd, STOCK_LIMITS } from '../testing/etcd/reference-etcd.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

const b = encodeUtf8;

const KV = '/etcdserverpb.KV/';
const LEASE = '/etcdserverpb.Lease/';
const ELECTION = '/v3electionpb.Election/';

type Fields = Record<string, unknown>;

/** Removes the fields that may differ: IDs, the term and remaining TTLs. */
function comparable(method: string, code: number, text: string, body: Uint8Array | null): unknown {
  if (body === null) return { code, text };
  const response = METHODS_BY_PATH.get(method)?.response.decode(body) as Fields;
  const header = response['header'] as { revision: number } | null;
  const own: Fields = { ...response, header: header === null ? null : header.revision };
  if (method.endsWith('LeaseTimeToLive')) own['TTL'] = (response['TTL'] as number) < 0;
  return { code, response: own };
}

class RandomCalls {
  readonly #random: Random;
  /**
   * Whether this call's puts may set ignore_*. If so, it has no delete to the end of the key space:
   * etcd 3.4.23 crashes if such a delete removes the key that a put relies on. Conclave returns
   * `key not found`, even if the transaction also reads a compacted revision, which etcd reports
   * first.
   */
  #ignores = true;

  constructor(random: Random) {
    this.#random = random;
  }

  next(revision: number): [string, object] {
    const random = this.#random;
    this.#ignores = random.chance(0.6);
    const lease = BigInt(random.below(5) - 1);
    switch (random.below(14)) {
      case 0:
        return [`${LEASE}LeaseGrant`, { ID: lease === 0n ? 4n : lease, TTL: this.#ttl() }];
      case 1:
        return [`${LEASE}LeaseRevoke`, { ID: lease }];
      case 2:
        return [`${LEASE}LeaseTimeToLive`, { ID: lease }];
      case 3:
        return [`${KV}Compact`, { revision: random.below(revision + 3) - 1 }];
      case 4:
        return [`${KV}DeleteRange`, this.#delete()];
      case 5:
      case 6:
        return [`${KV}Put`, this.#put()];
      case 7:
        return [`${KV}Range`, this.#range(revision)];
      default:
        return [`${KV}Txn`, this.#txn(revision, 0)];
    }
  }

  /** Returns a TTL that outlasts the test. Short TTLs are covered by the script. */
  #ttl(): number {
    return this.#random.pick([600, 700, 9_000_000_000, 9_000_000_001]);
  }

  #key(): Uint8Array {
    return b(this.#random.pick(['', 'a', 'b', 'c', 'd', 'd', 'e', 'f']));
  }

  #end(): Uint8Array {
    return fromByteString(this.#random.pick(['', '', 'c', 'e', '\0', 'a']));
  }

  #put(): PutRequest {
    const random = this.#random;
    return PutRequest.create({
      key: this.#key(),
      value: b(random.pick(['', 'x'])),
      lease: random.chance(0.3) ? BigInt(random.below(5)) : 0n,
      prevKv: random.chance(0.3),
      ignoreValue: this.#ignores && random.chance(0.25),
      ignoreLease: this.#ignores && random.chance(0.25),
    });
  }

  #delete(): object {
    const end = this.#end();
    const open = end.length === 1 && end[0] === 0;
    const rangeEnd = open && this.#ignores ? b('c') : end;
    return { key: this.#key(), rangeEnd, prevKv: this.#random.chance(0.5) };
  }

  #range(revision: number): RangeRequest {
    const random = this.#random;
    return RangeRequest.create({
      key: this.#key(),
      rangeEnd: this.#end(),
      limit: random.below(4) - 1,
      revision: random.chance(0.4) ? random.below(revision + 3) - 1 : 0,
      countOnly: random.chance(0.2),
      // etcd 3.7 omits the lease.
      keysOnly: random.chance(0.2) && MINOR < 7,
    });
  }

  #txn(revision: number, depth: number): TxnRequest {
    const random = this.#random;
    const length = (): number => (random.chance(0.01) ? 129 : random.below(4));
    const compares = Array.from({ length: random.chance(0.02) ? 129 : random.below(2) }, () => ({
      result: random.below(4),
      target: 1,
      key: this.#key(),
      targetUnion: { $case: 'createRevision', createRevision: random.below(3) },
      rangeEnd: new Uint8Array(0),
    }));
    const list = (): object[] =>
      Array.from({ length: length() }, () => ({ request: this.#op(revision, depth) }));
    return TxnRequest.create({
      compare: compares as never,
      success: list() as never,
      failure: list() as never,
    });
  }

  #op(revision: number, depth: number): object | null {
    const random = this.#random;
    if (random.chance(0.03)) return null;
    if (depth < 3 && random.chance(0.25)) {
      return { $case: 'requestTxn', requestTxn: this.#txn(revision, depth + 1) };
    }
    const kind = random.below(3);
    if (kind === 0) return { $case: 'requestPut', requestPut: this.#put() };
    if (kind === 1) return { $case: 'requestDeleteRange', requestDeleteRange: this.#delete() };
    // In a transaction, the result of a negative revision depends on earlier compactions, so avoid
    // it.
    const range = this.#range(revision);
    return {
      $case: 'requestRange',
      requestRange: { ...range, revision: Math.max(0, range.revision) },
    };
  }
}

/** Fixed sequences for the services whose responses depend on earlier calls. */
const SCRIPT: readonly [string, object][] = [
  [`${LEASE}LeaseGrant`, { ID: 1_002n, TTL: 600 }],
  [`${LEASE}LeaseGrant`, { ID: 1_003n, TTL: 600 }],
  [`${LEASE}LeaseGrant`, { ID: 1_003n, TTL: 600 }],
  [`${LEASE}LeaseGrant`, { ID: 1_003n, TTL: 9_000_000_001 }],
  [`${LEASE}LeaseGrant`, { ID: -5n, TTL: -1 }],
  [`${LEASE}LeaseRevoke`, { ID: -5n }],
  [`${LEASE}LeaseGrant`, { ID: 5n, TTL: 0 }],
  [`${LEASE}LeaseRevoke`, { ID: 5n }],
  [`${LEASE}LeaseRevoke`, {}],
  [`${LEASE}LeaseTimeToLive`, { ID: 5n }],
  ['/v3lockpb.Lock/Lock', { name: b('lck'), lease: 1_002n }],
  ['/v3lockpb.Lock/Lock', { name: b('lck'), lease: 1_002n }],
  ['/v3lockpb.Lock/Lock', { name: b('lck'), lease: 77n }],
  ['/v3lockpb.Lock/Unlock', { key: b('lck/3ea') }],
  ['/v3lockpb.Lock/Unlock', { key: b('lck/3ea') }],
  ['/v3lockpb.Lock/Unlock', {}],
  [`${ELECTION}Leader`, { name: b('el') }],
  [`${ELECTION}Campaign`, { name: b('el'), lease: 1_002n, value: b('one') }],
  [`${ELECTION}Campaign`, { name: b('el'), lease: 1_002n, value: b('one') }],
  [`${ELECTION}Campaign`, { name: b('el'), lease: 1_002n, value: b('two') }],
  [`${ELECTION}Campaign`, { name: b('el'), lease: 77n, value: b('x') }],
  [`${ELECTION}Leader`, { name: b('el') }],
  [`${ELECTION}Proclaim`, {}],
  [`${ELECTION}Resign`, {}],
  [`${ELECTION}Proclaim`, { leader: key(1n, 1_002n), value: b('late') }],
  [`${ELECTION}Resign`, { leader: key(1n, 1_002n) }],
  [`${LEASE}LeaseRevoke`, { ID: 1_002n }],
  [`${ELECTION}Leader`, { name: b('el') }],
  [`${LEASE}LeaseLeases`, {}],
  ['/etcdserverpb.Maintenance/Defragment', {}],
  ['/etcdserverpb.Maintenance/MoveLeader', { targetID: 99n }],
  ['/etcdserverpb.Cluster/MemberAdd', {}],
  ['/etcdserverpb.Cluster/MemberAdd', { peerURLs: ['nonsense'] }],
  ['/etcdserverpb.Cluster/MemberAdd', { peerURLs: ['http://m/path'] }],
  ['/etcdserverpb.Cluster/MemberRemove', { ID: 99n }],
  ['/etcdserverpb.Cluster/MemberPromote', { ID: 99n }],
  ['/etcdserverpb.Auth/Authenticate', { name: 'root', password: 'x' }],
  [`${KV}Nope`, {}],
  ['/nobody.Knows/It', {}],
  [`${KV}Range`, {}],
];

function key(rev: bigint, lease: bigint): object {
  return { name: b('el'), key: b('el/3ea'), rev: Number(rev), lease };
}

const MINOR = PEER_ETCD.minor;

/** Creates a member that behaves like the installed etcd version. */
function benchLike(): Bench {
  const bench = new Bench();
  if (MINOR >= 7) bench.replica.raiseFeature(Feature.ETCD_3_7);
  return bench;
}

/**
 * If the store finds several errors in a transaction, it reports the first, as etcd does since 3.6.
 * Earlier versions check all puts before any range.
 */
function hasOtherOrder(method: string, text: string): boolean {
  const isOld = MINOR < 6;
  return isOld && method === `${KV}Txn` && /(key|lease) not found|required revision/.test(text);
}

describe(`against etcd ${PEER_ETCD.name}`, () => {
  let etcd: ReferenceEtcd;
  beforeEach(async () => {
    etcd = await ReferenceEtcd.start(STOCK_LIMITS);
  }, 30_000);
  afterEach(async () => {
    await etcd.stop();
  });

  async function compare(
    bench: Bench,
    method: string,
    fields: object,
    note: string,
  ): Promise<void> {
    const bytes = requestBytes(method, fields);
    const theirs = await etcd.client.tryCallBytes(method, bytes);
    const call = bench.raw(method, bytes);
    const { code, message } = call.ended ?? { code: -1, message: 'no response' };
    if (code !== 0 && !theirs.ok && hasOtherOrder(method, message)) return;
    const ours = comparable(method, code, message, call.messages[0] ?? null);
    const named = { note, method, fields };
    expect({ ...named, got: ours }).toEqual({
      ...named,
      got: theirs.ok
        ? comparable(method, 0, '', theirs.body)
        : comparable(method, theirs.code, theirs.text, null),
    });
  }

  test('scripted calls return the same results', async () => {
    const bench = benchLike();
    let i = 0;
    for (const [method, fields] of SCRIPT) await compare(bench, method, fields, `call ${i++}`);
  });

  sampledEach<number>(
    test,
    [1_000],
    [3_000],
  )('%i random calls return the same results', async (requests) => {
    const seed = testSeed(process.env);
    console.log(`api-differential: SEED=${seed}`);
    const bench = benchLike();
    const calls = new RandomCalls(new Random(seed));
    for (let i = 0; i < requests; i++) {
      const [method, fields] = calls.next(bench.replica.machine.store.revision);
      await compare(bench, method, fields, `SEED=${seed} call ${i}`);
    }
  });
});
