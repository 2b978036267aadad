/**
 * Waits until a recipe must read its keys again. A watch only triggers that read: after a recovery, keys
 * can appear and disappear without an event.
 */
import { ClientError } from '../client-error.js';
import type { Key } from '../key-space.js';
import { isCompacted } from './follow.js';
import { LinkedAbortController } from './pause.js';
import type { RecipeClient } from './recipe-client.js';

interface ChangeOptions {
  /** The revision of the last read. */
  readonly after: number;
  readonly only?: 'delete';
  /** Limits the wait, because a watch does not notice a recovery that has left no revision gap. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
}

/** Resolves if one of the keys may have changed, or the client is closed. Rejects if `signal` aborts. */
export async function waitForChange(
  client: RecipeClient,
  keys: readonly Key[],
  { after, limitMs, signal, ...filter }: ChangeOptions,
): Promise<void> {
  const cancelled = (): Error => new ClientError('cancelled', 'the watch is no longer needed');
  const watches = new LinkedAbortController(signal).abortAfter(limitMs, cancelled);
  const options = { ...filter, revision: after + 1, signal: watches.signal, timeoutMs: Infinity };
  try {
    await Promise.race(keys.map((key) => client.watch(key, options).batches().next()));
  } catch (error) {
    signal.throwIfAborted();
    if (!watches.signal.aborted && !isCompacted(error)) throw error;
  } finally {
    watches.abort(cancelled());
  }
}
