import { type Compare, CompareResult, CompareTarget, type TxnRequest } from '@conclave/wire';
import { ClientError } from './client-error.js';
import { toBytes, type Key, type KeyRange, type KeySpace, type Value } from './key-space.js';
import type { LeasesByTtl } from './lease/ttl-leases.js';
import type { Operation } from './operations.js';

/** A condition of a transaction. Create it with `when`. */
export interface Condition {
  /** @internal */
  readonly compare: (space: KeySpace) => Compare | readonly Compare[];
}

/** Comparisons of one field of a key: equal, not equal, greater than and less than. */
export interface Comparable<T> {
  is(expected: T): Condition;
  isNot(expected: T): Condition;
  isAbove(bound: T): Condition;
  isBelow(bound: T): Condition;
}

/** The conditions that `when` offers. For a range, a condition must be true for every key in it. */
export interface KeyConditions {
  /** Compares the value bytewise. Every comparison is false if the key does not exist. */
  readonly value: Comparable<Value>;
  /** Compares the number of writes since the key was created; 0 if it does not exist. */
  readonly version: Comparable<number>;
  /** Compares the revision of the last write; 0 if the key does not exist. */
  readonly revision: Comparable<number>;
  /** Compares the revision at which the key was created; 0 if it does not exist. */
  readonly createRevision: Comparable<number>;
  /** Compares the lease id; `0n` if the key has no lease. */
  readonly lease: Comparable<bigint>;
  exists(): Condition;
  isMissing(): Condition;
}

type Target = Pick<Compare, 'target' | 'targetUnion'>;

function comparable<T>(range: Key | KeyRange, target: (expected: T) => Target): Comparable<T> {
  const condition = (result: CompareResult, expected: T): Condition => ({
    compare(space) {
      if (expected == null) {
        const message = `a condition cannot compare with ${expected}; for a key that does not exist, use isMissing()`;
        throw new ClientError('invalid-argument', message);
      }
      const { key, end } = space.toStoredRange(range);
      return { result, key, rangeEnd: end, ...target(expected) };
    },
  });
  return {
    is: (expected) => condition(CompareResult.EQUAL, expected),
    isNot: (expected) => condition(CompareResult.NOT_EQUAL, expected),
    isAbove: (bound) => condition(CompareResult.GREATER, bound),
    isBelow: (bound) => condition(CompareResult.LESS, bound),
  };
}

/** Starts a transaction condition on a key or a range: `when('a').version.is(3)`. */
export function when(range: Key | KeyRange): KeyConditions {
  const createRevision = comparable<number>(range, (revision) => ({
    target: CompareTarget.CREATE,
    targetUnion: { $case: 'createRevision', createRevision: revision },
  }));
  return {
    createRevision,
    value: comparable(range, (value) => ({
      target: CompareTarget.VALUE,
      targetUnion: { $case: 'value', value: toBytes(value) },
    })),
    version: comparable(range, (version) => ({
      target: CompareTarget.VERSION,
      targetUnion: { $case: 'version', version },
    })),
    revision: comparable(range, (modRevision) => ({
      target: CompareTarget.MOD,
      targetUnion: { $case: 'modRevision', modRevision },
    })),
    lease: comparable(range, (lease) => ({
      target: CompareTarget.LEASE,
      targetUnion: { $case: 'lease', lease },
    })),
    exists: () => createRevision.isAbove(0),
    isMissing: () => createRevision.is(0),
  };
}

/** The operations of one branch of a transaction. */
export type Operations = readonly Operation[];

/** The results of a list of operations, in the same order. */
export type ResultsOf<All extends Operations> = {
  -readonly [I in keyof All]: All[I] extends Operation<infer Result> ? Result : never;
};

/** The argument of `kv.txn()`. */
export interface Transaction<Then extends Operations, Else extends Operations> {
  /** The conditions, which must all be true. Without any, the `do` operations always run. */
  readonly if?: readonly Condition[];
  /** The operations to run if the conditions are true. */
  readonly do?: Then;
  /** The operations to run otherwise. */
  readonly else?: Else;
}

/**
 * The result of `kv.txn()`. `succeeded` is true if the `do` branch ran, and `results` has one item for
 * each operation of the branch that ran.
 */
export type TransactionResult<Then extends Operations, Else extends Operations> =
  | { readonly succeeded: true; readonly revision: number; readonly results: ResultsOf<Then> }
  | {
      readonly succeeded: false;
      readonly revision: number;
      readonly results: ResultsOf<Else>;
    };

export function txnRequest(
  space: KeySpace,
  transaction: Transaction<Operations, Operations>,
  leases: LeasesByTtl,
): TxnRequest {
  const requests = (all: Operations = []): TxnRequest['success'] =>
    all.map((operation) => ({ request: operation.request(space, leases) }));
  return {
    compare: (transaction.if ?? []).flatMap((condition) => condition.compare(space)),
    success: requests(transaction.do),
    failure: requests(transaction.else),
  };
}
