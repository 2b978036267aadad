/** Transactions: conditions, what is done if all hold, and what if not. */
import { type Compare, CompareResult, CompareTarget, type TxnRequest } from '@conclave/wire';
import { bytesOf, type Key, type KeyRange, type KeySpace, type Value } from './key-space.js';
import type { LeasesByTtl } from './lease/ttl-leases.js';
import type { Operation } from './operations.js';

/** A comparison of what is there with what is expected, made by `when`. */
export interface Condition {
  /** @internal */
  readonly compare: (space: KeySpace) => Compare;
}

export interface Comparable<T> {
  is(expected: T): Condition;
  isNot(expected: T): Condition;
  isAbove(bound: T): Condition;
  isBelow(bound: T): Condition;
}

/** What can be asked of a key; of a range it must hold for each key there is. */
export interface KeyConditions {
  /** As bytes, or text in UTF-8. A key that is not there has no value, and the condition does not hold. */
  readonly value: Comparable<Value>;
  /** Writes since the key was made; 0: it is not there. */
  readonly version: Comparable<number>;
  /** When it was last written; 0: it is not there. */
  readonly revision: Comparable<number>;
  readonly createRevision: Comparable<number>;
  readonly lease: Comparable<bigint>;
  exists(): Condition;
  isMissing(): Condition;
}

type Target = Pick<Compare, 'target' | 'targetUnion'>;

function comparable<T>(range: Key | KeyRange, target: (expected: T) => Target): Comparable<T> {
  const condition = (result: CompareResult, expected: T): Condition => ({
    compare(space) {
      const { key, end } = space.rangeOf(range);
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

export function when(range: Key | KeyRange): KeyConditions {
  const createRevision = comparable<number>(range, (revision) => ({
    target: CompareTarget.CREATE,
    targetUnion: { $case: 'createRevision', createRevision: revision },
  }));
  return {
    createRevision,
    value: comparable(range, (value) => ({
      target: CompareTarget.VALUE,
      targetUnion: { $case: 'value', value: bytesOf(value) },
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

export type Operations = readonly Operation[];

/** What each operation answers, in their order. */
export type ResultsOf<All extends Operations> = {
  -readonly [I in keyof All]: All[I] extends Operation<infer Result> ? Result : never;
};

export interface Transaction<Done extends Operations, Otherwise extends Operations> {
  /** All must hold; none: it is done in any case. */
  readonly if?: readonly Condition[];
  readonly do?: Done;
  readonly else?: Otherwise;
}

export type TransactionResult<Done extends Operations, Otherwise extends Operations> =
  | { readonly succeeded: true; readonly revision: number; readonly results: ResultsOf<Done> }
  | {
      readonly succeeded: false;
      readonly revision: number;
      readonly results: ResultsOf<Otherwise>;
    };

export function txnRequest(
  space: KeySpace,
  transaction: Transaction<Operations, Operations>,
  leases: LeasesByTtl,
): TxnRequest {
  const requests = (all: Operations = []): TxnRequest['success'] =>
    all.map((operation) => ({ request: operation.request(space, leases) }));
  return {
    compare: (transaction.if ?? []).map((condition) => condition.compare(space)),
    success: requests(transaction.do),
    failure: requests(transaction.else),
  };
}
