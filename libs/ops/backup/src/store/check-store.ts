/** Tests each operation that members use, on a small object of its own. */
import { randomBytes, randomUUID } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import type { ObjectStore } from './object-store.js';

export interface CheckResult {
  readonly name: string;
  readonly result: 'ok' | 'warning' | 'failed' | 'skipped';
  /** Empty if there is nothing to add. */
  readonly detail: string;
}

const NAMES = ['write', 'read', 'list', 'conditional write', 'delete'] as const;
/** More than one, so that the listing needs several pages. */
const OBJECTS = 3;

/** Runs one check. `run` returns a warning or null, and throws if the check fails. */
export function runCheck(name: string, run: () => Promise<string | null>): Promise<CheckResult> {
  return run().then(
    (warning) => ({ name, result: warning === null ? 'ok' : 'warning', detail: warning ?? '' }),
    (error: Error) => ({ name, result: 'failed', detail: error.message }),
  );
}

export async function checkStore(store: ObjectStore, signal: AbortSignal): Promise<CheckResult[]> {
  const prefix = `checks/${randomUUID()}-`;
  const names = Array.from({ length: OBJECTS }, (_, i) => prefix + i);
  const [first = ''] = names;
  const body = randomBytes(32);
  const listed = async (after = ''): Promise<string> =>
    (await store.list(prefix, { after, signal, pageSize: 1 })).map(({ name }) => name).join();
  const checks: Record<(typeof NAMES)[number], () => Promise<string | null>> = {
    async write() {
      for (const name of names) await store.create(name, body, signal);
      return null;
    },
    async read() {
      return expectThat(
        body.equals(await buffer(store.read(first, signal))),
        'the content differs',
      );
    },
    async list() {
      expectThat(
        (await listed()) === names.join(),
        'the listing lacks objects that were just written',
      );
      return expectThat((await listed(first)) === names.slice(1).join(), 'a later page is wrong');
    },
    async 'conditional write'() {
      const wasReplaced = await store.create(first, body, signal);
      return wasReplaced
        ? 'not supported; two clusters that start together could share a URL'
        : null;
    },
    async delete() {
      // Also after an interruption, so that nothing is left behind.
      for (const name of names) await store.delete(name);
      return null;
    },
  };
  const results: CheckResult[] = [];
  for (const name of NAMES) {
    const isBlocked = results[0]?.result === 'failed';
    results.push(
      isBlocked ? { name, result: 'skipped', detail: '' } : await runCheck(name, checks[name]),
    );
  }
  return results;
}

function expectThat(isTrue: boolean, problem: string): null {
  if (!isTrue) throw new Error(problem);
  return null;
}
