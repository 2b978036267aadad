/**
 * Compares `allows` with a reference model on random permissions and requests. The model lists the
 * ranges that a request accesses, and checks at every range boundary that some permission contains
 * that key.
 */
import { Random, type ByteString, fromByteString, toByteString } from '@conclave/base';
import { RangeSet } from '@conclave/mvcc';
import { testSeed } from '@conclave/testkit';
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';
import type { KeyRequest } from './types.js';
import { ALL_PERMISSIONS, allows, coversLease } from './permission-check.js';

/** The range `[lo, hi)`. A null `hi` is unbounded. */
type Span = readonly [lo: ByteString, hi: ByteString | null];

const POINTS = ['a', 'a\0', 'b', 'ba', 'c', 'd', 'e', 'e\xff', 'f'];
/** Sorts after all `POINTS`, so only unbounded ranges contain it. */
const FAR = '\xff\xff\xff';
const LEASES: ReadonlyMap<bigint, readonly ByteString[]> = new Map([
  [1n, []],
  [2n, ['a', 'b']],
  [3n, ['c', 'e\xff']],
]);

const keysOf = (lease: bigint): readonly ByteString[] => LEASES.get(lease) ?? [];

class RandomRequests {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  grants(): Span[] {
    return Array.from({ length: this.#random.below(5) }, () => this.#span());
  }

  request(): KeyRequest {
    switch (this.#random.below(4)) {
      case 0:
        return { type: 'range', request: RangeRequest.create(this.#selection()) };
      case 1:
        return { type: 'put', request: this.#put() };
      case 2:
        return { type: 'delete-range', request: this.#delete() };
      default:
        return { type: 'txn', request: this.#txn(3) };
    }
  }

  #span(): Span {
    const [lo, hi] = [this.#random.pick(POINTS), this.#random.pick(POINTS)];
    if (lo === hi) return [lo, this.#random.chance(0.5) ? `${lo}\0` : null];
    return lo < hi ? [lo, hi] : [hi, lo];
  }

  #selection(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const [lo, hi] = this.#span();
    const rangeEnd = hi === null ? '\0' : hi === `${lo}\0` && this.#random.chance(0.5) ? '' : hi;
    return { key: fromByteString(lo), rangeEnd: fromByteString(rangeEnd) };
  }

  #put(): PutRequest {
    const key = fromByteString(this.#random.pick(POINTS));
    const lease = BigInt(this.#random.below(5));
    return PutRequest.create({ key, lease, prevKv: this.#random.chance(0.3) });
  }

  #delete(): DeleteRangeRequest {
    const prevKv = this.#random.chance(0.3);
    return DeleteRangeRequest.create({ ...this.#selection(), prevKv });
  }

  #txn(depth: number): TxnRequest {
    const list = <T>(make: () => T): T[] => Array.from({ length: this.#random.below(3) }, make);
    return TxnRequest.create({
      compare: list(() => Compare.create(this.#selection())),
      success: list(() => this.#op(depth)),
      failure: list(() => this.#op(depth)),
    });
  }

  #op(depth: number): RequestOp {
    switch (this.#random.below(depth > 0 ? 4 : 3)) {
      case 0: {
        const requestRange = RangeRequest.create(this.#selection());
        return { request: { $case: 'requestRange', requestRange } };
      }
      case 1:
        return { request: { $case: 'requestPut', requestPut: this.#put() } };
      case 2:
        return {
          request: { $case: 'requestDeleteRange', requestDeleteRange: this.#delete() },
        };
      default:
        return { request: { $case: 'requestTxn', requestTxn: this.#txn(depth - 1) } };
    }
  }
}

/** Returns the ranges that a request reads and writes in any branch. */
function touched(keyRequest: KeyRequest): { reads: Span[]; writes: Span[] } {
  const reads: Span[] = [];
  const writes: Span[] = [];
  const select = ({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): Span => {
    const [lo, end] = [toByteString(key), toByteString(rangeEnd)];
    return [lo, end === '' ? `${lo}\0` : end === '\0' ? null : end];
  };
  const put = (request: PutRequest): void => {
    const key = toByteString(request.key);
    if (request.prevKv) reads.push([key, `${key}\0`]);
    for (const one of [key, ...keysOf(request.lease)]) writes.push([one, `${one}\0`]);
  };
  const remove = (request: DeleteRangeRequest): void => {
    writes.push(select(request));
    if (request.prevKv) reads.push(select(request));
  };
  const todo: TxnRequest[] = [];
  if (keyRequest.type === 'range') reads.push(select(keyRequest.request));
  else if (keyRequest.type === 'put') put(keyRequest.request);
  else if (keyRequest.type === 'delete-range') remove(keyRequest.request);
  else todo.push(keyRequest.request);
  for (let txn = todo.pop(); txn !== undefined; txn = todo.pop()) {
    for (const compare of txn.compare) reads.push(select(compare));
    for (const { request } of [...txn.success, ...txn.failure]) {
      if (request?.$case === 'requestRange') reads.push(select(request.requestRange));
      if (request?.$case === 'requestPut') put(request.requestPut);
      if (request?.$case === 'requestDeleteRange') remove(request.requestDeleteRange);
      if (request?.$case === 'requestTxn') todo.push(request.requestTxn);
    }
  }
  return { reads, writes };
}

function holds([lo, hi]: Span, key: ByteString): boolean {
  return lo <= key && (hi === null || key < hi);
}

/** A gap can start only at the end of a permission or at the start of the requested range. */
function isCovered(keyRequest: Span, grants: readonly Span[]): boolean {
  const boundaries = [
    keyRequest[0],
    FAR,
    ...grants.flatMap(([lo, hi]) => (hi === null ? [lo] : [lo, hi])),
  ];
  return boundaries
    .filter((boundary) => holds(keyRequest, boundary))
    .every((boundary) => grants.some((grant) => holds(grant, boundary)));
}

function setOf(grants: readonly Span[]): RangeSet {
  return new RangeSet(grants.map(([key, end]) => ({ key, end })));
}

test('allows exactly the requests that the union of the permissions covers', () => {
  const seed = testSeed(process.env);
  const draw = new RandomRequests(new Random(seed));
  const rounds = 20_000;
  let allowed = 0;
  for (let round = 0; round < rounds; round++) {
    const [reads, writes] = [draw.grants(), draw.grants()];
    const keyRequest = draw.request();
    const needs = touched(keyRequest);
    const expected =
      needs.reads.every((span) => isCovered(span, reads)) &&
      needs.writes.every((span) => isCovered(span, writes));
    const actual = allows({ read: setOf(reads), write: setOf(writes) }, keyRequest, keysOf);
    if (actual !== expected) {
      throw new Error(`SEED=${seed}, round ${round}: ${actual}, the oracle says ${expected}`);
    }
    if (expected) allowed++;
  }
  // Guards against a run in which nearly everything is denied.
  expect(allowed).toBeGreaterThan(rounds / 20);
});

test('the keys of a lease are listed once per transaction', () => {
  const keysOf = jest.fn((lease: bigint) => (lease === 1n ? ['a'] : ['z']));
  const write = new RangeSet([{ key: 'a', end: 'b' }]);
  const check = (...leases: bigint[]): boolean => {
    const success = leases.map((lease): RequestOp => {
      const requestPut = PutRequest.create({ key: fromByteString('a'), lease });
      return { request: { $case: 'requestPut', requestPut } };
    });
    const request = TxnRequest.create({ success });
    return allows({ read: write, write }, { type: 'txn', request }, keysOf);
  };
  expect(check(1n, 1n, 1n)).toBe(true);
  expect(keysOf).toHaveBeenCalledTimes(1);
  expect(check(1n, 1n, 2n)).toBe(false);
});

test('the keys of a lease are not listed for the root role', () => {
  const keysOf = jest.fn(() => ['a']);
  expect(coversLease(ALL_PERMISSIONS.write, 2n, keysOf)).toBe(true);
  expect(keysOf).not.toHaveBeenCalled();
});
