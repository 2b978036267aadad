import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Runs a full collection, which clears every `WeakRef` whose target is unreachable. */
export async function collectGarbage(): Promise<void> {
  // A `WeakRef` retains its target until the end of the task that created it.
  await setImmediate();
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}
