/**
 * Compares byte arrays natively in `toEqual` and related matchers. Jest's own comparison enumerates
 * every index as a string key, which dominates tests that compare encoded messages.
 */
import { isUint8Array } from 'node:util/types';

/** `@types/jest` does not declare this method. */
interface ExtensibleExpect {
  addEqualityTesters(testers: ((a: unknown, b: unknown) => boolean | undefined)[]): void;
}

(expect as jest.Expect & ExtensibleExpect).addEqualityTesters([
  // Jest decides the other cases, such as a `Buffer` compared with a plain `Uint8Array`.
  (a: unknown, b: unknown) =>
    isUint8Array(a) && isUint8Array(b) && a.constructor === b.constructor
      ? Buffer.compare(a, b) === 0
      : undefined,
]);
