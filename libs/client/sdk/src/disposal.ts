/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The symbols for `using` and `await using`. On engines that lack them, fall back to the registered
 * symbols that transpilers use.
 */
export const dispose: typeof Symbol.dispose =
  Symbol.dispose ?? (Symbol.for('Symbol.dispose') as typeof Symbol.dispose);
export const asyncDispose: typeof Symbol.asyncDispose =
  Symbol.asyncDispose ?? (Symbol.for('Symbol.asyncDispose') as typeof Symbol.asyncDispose);
